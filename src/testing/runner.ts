/** The hooks of test runners, and what each runner reveals about its tests. */

/** The hooks of Vitest or Jest. With `node:test`, pass `before` and `after` under these names. */
export type TestHooks = Readonly<
  Record<'beforeAll' | 'beforeEach' | 'afterAll', (task: () => Promise<void>) => unknown>
> & {
  /**
   * Lets a fixture under Jest tell the writes of a nested `beforeAll` from those of a test. Default:
   * the global one, if `beforeEach` is the global one too.
   */
  readonly afterEach?: (task: () => Promise<void>) => unknown;
};

/** @internal A test that is about to begin. */
export interface RunnerTest {
  /** Identifies the suites or tests around it, outermost first, and then the test. Null if unknown. */
  readonly path: readonly unknown[] | null;
  /** The runner's own object for the test, which is the same in the hooks of all fixtures. */
  readonly context: { readonly signal?: AbortSignal } | undefined;
  /** Registers a task for the end of the test. It never runs if the runner does not report that. */
  onEnd(task: () => Promise<void>): void;
}

interface VitestTask {
  readonly suite?: VitestTask | undefined;
}

/** The argument of a hook: Vitest has the first two members, `node:test` the next two, Jest none. */
interface Context {
  readonly task?: VitestTask;
  onTestFinished?(task: () => Promise<void>): void;
  readonly fullName?: string;
  after?(task: () => Promise<void>): void;
  readonly signal?: AbortSignal;
}

/** @internal Calls `begin` before each test. */
export function aroundEachTest(hooks: TestHooks, begin: (test: RunnerTest) => Promise<void>): void {
  const endings: (() => Promise<void>)[] = [];
  // The hook declares no parameter: Jest would take it for `done`, and Vitest for a list of fixtures.
  hooks.beforeEach(function (): Promise<void> {
    // oxlint-disable-next-line prefer-rest-params
    const context = arguments[0] as Context | undefined;
    if (context?.onTestFinished !== undefined)
      return begin({
        context,
        path: pathOf(context.task),
        onEnd: context.onTestFinished.bind(context),
      });
    if (context?.after !== undefined && context.fullName !== undefined)
      return begin({
        context,
        path: context.fullName.split(' > '),
        // These hooks run in the order of their registration, and the test adds its own later.
        onEnd: (task) => context.after!(async () => context.after!(task)),
      });
    return begin({ context: undefined, path: null, onEnd: (task) => void (endings[0] = task) });
  });
  const globals = globalThis as Partial<TestHooks>;
  const { afterEach } =
    hooks.beforeEach === globals.beforeEach && !hooks.afterEach ? globals : hooks;
  afterEach?.(async () => endings.pop()?.());
}

const pathOf = (task: VitestTask | undefined): VitestTask[] =>
  task === undefined ? [] : [...pathOf(task.suite), task];
