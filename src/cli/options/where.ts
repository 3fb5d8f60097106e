/** `--where` of `scan` and `count`. */
import { Option } from 'commander';

export const WHERE_HELP = `
Each --where is one condition on a field of a typed table, or on family:qualifier, and all must hold:
  'temp > -5'   'owner = ada'   'owner in [ada, bo]'   'owner ^= ad' (a prefix)   temp   '!temp'
The operators are = != < <= > >=. A name alone asks for a value, and with ! for none. Write a text as
a JSON string if it is empty, or has a quote or one of <>=.`;

export interface WhereFlags {
  readonly where?: readonly string[];
}

export const whereOption = (): Option =>
  new Option('--where <CONDITION>', "only rows whose value passes, as in 'temp > -5'; repeatable")
    .argParser((text: string, earlier: readonly string[] = []) => [...earlier, text])
    .conflicts(['raw', 'batch']);
