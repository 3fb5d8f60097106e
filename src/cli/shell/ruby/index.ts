/** An interpreter for the part of Ruby that HBase's shell scripts use. It knows no store. */
export { IncompleteError, NameError, ShellSyntaxError } from './errors.ts';
export { Evaluator, constantValue } from './evaluator.ts';
export { findFormatter } from './java.ts';
export { parseProgram, type Node } from './parser.ts';
export * from './values.ts';
