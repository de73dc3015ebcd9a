/**
 * The initial value of a field on the request path that seldom holds a fraction. V8 stores a field that starts at 0 as an
 * integer. The first fraction, typically during a failure or a move, would then change the layout of every instance and
 * deoptimize all code that uses one. −0 equals 0, but is stored as a float.
 */
export const FLOAT_ZERO: number = -0;
