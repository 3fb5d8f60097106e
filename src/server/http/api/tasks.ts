/**
 * `POST /api/admin/tasks` runs a task (tools/tasks/task_types.ts). The response is lines of JSON:
 *
 *     {"progress":{"what":…,"bytes":…,"bytesTotal":…,"rows":…,"cells":…}}   twice a second
 *     {"item":…}                                                            of a diff or a read
 *     {"result":…}   or   {"error":"Class","message":…,"retryable":…}       the last line
 *
 * If the client disconnects, the task is cancelled. Its partial work is rolled back or can be resumed.
 */
import { PassThrough } from 'node:stream';
import { plainOf, richOf } from '../../../base/codec/index.ts';
import { rowBytesOf } from '../../memory/index.ts';
import { checkProtocol } from '../../../client/index.ts';
import { membersOfTask, runForCommand, taskOf } from '../../../tools/tasks/index.ts';
import type { WorkFigures } from '../../../tools/common/index.ts';
import type { Task, TaskWork } from '../../../tools/tasks/index.ts';
import { OWN_PEER, StoreException, toError } from '../../../io/index.ts';
import { shutOutCluster } from '../../access/guards.ts';
import { countedStream, whenClosed } from '../large_responses.ts';
import type { ApiDependencies } from './dependencies.ts';
import { jsonPieces, lazyValue } from './lazy_json.ts';
import { jsonBody, refuseUnknown } from './request.ts';
import { LINES_TYPE, sendAs } from '../router.ts';
import type { Router } from '../router.ts';

const PROGRESS_EVERY_MS = 500;
/** The line of an item with more bytes than this is never in the heap as a whole. */
const WHOLE_ITEM_BYTES_MAX = 2 * 1024 * 1024;

export function addTaskRoute(router: Router, deps: ApiDependencies): void {
  router.add('POST /api/admin/tasks', async (request, reply) => {
    // A request of the documented API names no client.
    const { client = OWN_PEER, ...members } = await jsonBody(request);
    checkProtocol({ ...(client as object) }, 'the command', 'the server');
    const task = taskOf(richOf(members));
    refuseUnknown(members, membersOfTask(task.task), `task ${task.task}`);
    await deps.paths.of(client).checkTask(task);
    if (deps.needsPassword && task.task === 'pull' && task.options.follow !== undefined)
      throw shutOutCluster(task.url);
    const lines = new PassThrough();
    whenClosed(reply, () => lines.destroy());
    void report(deps, task, lines).then((last) => lines.end(lineOf(last)));
    return sendAs(reply, LINES_TYPE, countedStream(deps, reply, lines));
  });
}

const lineOf = (members: object): string => `${JSON.stringify(members)}\n`;

/** Returns the line in one piece, so that all of it counts in the request memory. */
function itemLineOf(item: object): string | Buffer {
  // Node keeps the long hexadecimal strings outside the heap.
  const plain = plainOf(item);
  if (rowBytesOf(item) <= WHOLE_ITEM_BYTES_MAX) return lineOf({ item: plain });
  return Buffer.concat([...jsonPieces({ item: lazyValue(plain) }), Buffer.from('\n')]);
}

/** Runs the task and writes its progress and items. Returns the members of the last line. */
async function report(
  { connection, env }: ApiDependencies,
  task: Task,
  lines: PassThrough,
): Promise<object> {
  const { service } = connection;
  let progress: WorkFigures | null = null;
  const tick = (): void => {
    if (progress !== null && !lines.writableNeedDrain) lines.write(lineOf({ progress }));
    // A suspended command must not keep the holder of a shared folder from exiting.
    timer = env.timers.after(PROGRESS_EVERY_MS, tick, !lines.writableNeedDrain);
  };
  let timer = env.timers.after(PROGRESS_EVERY_MS, tick, true);
  let resume = (): void => undefined;
  lines.on('drain', () => resume()).on('close', () => resume());
  const work: TaskWork = {
    isStopped: () => lines.destroyed,
    onProgress: (figures) => (progress = figures),
    onItem: async (item) => {
      lines.write(itemLineOf(item));
      if (lines.writableNeedDrain) await new Promise<void>((resolve) => (resume = resolve));
      return !lines.destroyed;
    },
  };
  try {
    // A store in memory has a simulated disk, from which the client could not fetch an export.
    const files = service.isInMemory ? env : service.env;
    const hasLeft = (): boolean => lines.destroyed;
    return { result: plainOf(await runForCommand(connection, task, { ...work, hasLeft }, files)) };
  } catch (error) {
    const isExpected = error instanceof StoreException;
    if (!isExpected) service.logger.error({ err: error }, 'a task failed');
    const { name, message } = toError(error);
    return { error: name, message, retryable: isExpected && error.retryable };
  } finally {
    timer.cancel();
  }
}
