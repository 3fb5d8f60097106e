/** The soak's command line. */
import { parseArgs } from 'node:util';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '300' },
    'value-bytes': { type: 'string', default: '500' },
    plot: { type: 'string', default: 'tmp/soak.svg' },
  },
});

function integer(name, min, max) {
  const value = Number(values[name]);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new Error(`--${name} must be an integer from ${min} to ${max}, not ${values[name]}`);
}

export const flags = {
  seconds: integer('seconds', 30, 86_400),
  valueBytes: integer('value-bytes', 100, 1_000_000),
  plot: values.plot,
};
