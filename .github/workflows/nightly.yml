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
        part: [1/3, 2/3, 3/3]
    uses: ./.github/workflows/ci.yml
    with:
      arguments: --all --part ${{ matrix.part }}
