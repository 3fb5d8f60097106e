/** Errors keep their classes between processes after a minifier has renamed them. */
import { expect, onTestFinished, test } from 'vitest';
import { reviveError } from '../../../src/client/errors.ts';
import { DiskFullException } from '../../../src/io/index.ts';
import * as modelErrors from '../../../src/base/model/errors.ts';
import { TransactionException, XaException } from '../../../src/base/model/index.ts';
import { decodeValues, encodeValues } from '../../../src/protocol/cellar/index.ts';

const CLASSES = { ...modelErrors, DiskFullException, TransactionException, XaException };

test.each(Object.entries(CLASSES))('%s', (name, Class) => {
  Object.defineProperty(Class, 'name', { value: 'a' });
  onTestFinished(() => void Object.defineProperty(Class, 'name', { value: name }));
  const sent = Reflect.construct(Class, ['text']);
  const [received] = decodeValues(encodeValues([sent]), reviveError);
  expect(Object.getPrototypeOf(received)).toBe(Class.prototype);
  expect(received).toMatchObject({ code: sent.code, message: sent.message });
});
