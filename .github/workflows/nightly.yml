name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  extended:
    strategy:
      fail-fast: false
      matrix:
        # test/tidy.test.ts checks that these cover all tests, and that each fits its budget.
        part: [1/4, 2/4, 3/4, 4/4]
    uses: ./.github/workflows/ci.yml
    with:
      arguments: --all --part ${{ matrix.part }}
