/** Frames keep their bytes, although the memory of pieces is used again, also by other connections. */
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { seeded } from '../../../../src/io/index.ts';
import { READ_SIZE } from '../../../../src/server/rpc/direct_socket.ts';
import { FrameInput } from '../../../../src/server/rpc/frame_input.ts';

const SIZES = [1, 100, READ_SIZE - 1, READ_SIZE, READ_SIZE + 1, 2 * READ_SIZE, 3 * READ_SIZE + 7];

test.each([1, 2, 3])('every frame is what was sent, to the end (seed %i)', (seed) => {
  const random = seeded(seed);
  const spares: Uint8Array[] = [];
  const sent = randomBytes(100 * READ_SIZE);
  const clients = [0, 12_345].map((at) => ({
    input: new FrameInput(spares),
    pushed: at,
    taken: at,
  }));
  const frames: { readonly bytes: Uint8Array; readonly from: number }[] = [];
  let sparesMost = 0;
  while (clients.every(({ pushed }) => pushed < sent.length - 5 * READ_SIZE)) {
    const client = clients[random.int(2)]!;
    const { input } = client;
    // Now and then all that is there, so that frames begin with their pieces, too.
    const length = random.int(4) === 0 ? input.size : SIZES[random.int(SIZES.length)]!;
    while (input.size < length) {
      const read = random.int(5) === 0 ? 1 + random.int(READ_SIZE) : READ_SIZE;
      input.push(sent.subarray(client.pushed), read, 0);
      client.pushed += read;
    }
    frames.push({ bytes: input.take(length), from: client.taken });
    client.taken += length;
    sparesMost = Math.max(sparesMost, spares.length);
  }
  expect(sparesMost).toBeGreaterThan(0);
  const changed = frames.filter(
    ({ bytes, from }) => !sent.subarray(from, from + bytes.length).equals(bytes),
  );
  expect(changed.map(({ from }) => from)).toEqual([]);
});
