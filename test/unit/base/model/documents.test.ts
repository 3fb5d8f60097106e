/** The json and msgpack codecs store a tagged instance only if its properties are all its state. */
import { describe, expect, test } from 'vitest';
import { codecs } from '../../../../src/index.ts';

const hidden = new WeakMap();
const stateOf = (owner) => hidden.get(owner) ?? hidden.set(owner, {}).get(owner);
const format = ({ currency }) => `in ${currency}`;

class Money {
  currency = 'EUR';
  get [Symbol.toStringTag]() {
    return 'Money';
  }
  toString() {
    return format(this);
  }
}

class InWeakMap extends Money {
  constructor() {
    super();
    hidden.set(this, 5);
  }
}

class BehindHelper extends Money {
  add(cents) {
    stateOf(this).cents = cents;
    return this;
  }
}

class InPrivateField extends Money {
  #cents = 5;
  static centsOf(money) {
    return money.#cents;
  }
}

class WithDefault extends Money {
  get cents() {
    return hidden.get(this) ?? 0;
  }
}

const filled = (money) => (hidden.set(money, 5), money);

describe.each(['json', 'msgpack'])('%s', (format) => {
  const codec = codecs[format]();
  test.each([
    ['a WeakMap', new InWeakMap()],
    ['a WeakMap behind a function', new BehindHelper().add(5)],
    ['a WeakMap behind a getter with a default', filled(new WithDefault())],
    ['a private field', new InPrivateField()],
    ['a hidden property', Object.defineProperty(new Money(), 'cents', { value: 5 })],
    ['a hidden symbol', Object.defineProperty(new Money(), Symbol('cents'), { value: 5 })],
  ])('refuses state in %s', (_, price) => {
    expect(() => codec.encode({ price })).toThrow(/cannot hold .*'price'/);
  });

  test('stores an instance whose methods only read its properties', () => {
    expect(codec.decode(codec.encode(new Money()))).toEqual({ currency: 'EUR' });
  });
});
