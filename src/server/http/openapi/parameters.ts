/** Types and meanings of the parameters that routes.ts lists, as JSON Schema. */
import { FEED_FORMATS, FEED_MODES } from '../../../core/feed/index.ts';
import { VALUE_TYPES } from '../../../base/model/index.ts';

export type Schema = Readonly<Record<string, unknown>>;

const typed =
  (type: string) =>
  (description: string, more: Schema = {}): Schema => ({ type, description, ...more });
const [text, integer, flag, object, list] = ['string', 'integer', 'boolean', 'object', 'array'].map(
  typed,
) as [Typed, Typed, Typed, Typed, Typed];
type Typed = ReturnType<typeof typed>;

const decimal = (description: string): Schema => text(description, { pattern: '^\\d+$' });
const oneOf = (description: string, ...values: string[]): Schema =>
  text(description, { enum: values });

/** Returns the schema of each parameter of a route, by name. */
export function parameterSchemas(path: string): Readonly<Record<string, Schema>> {
  if (path.startsWith('/api/tables/')) return { ...commonSchemas(), ...rowSchemas() };
  if (path === '/api/admin/tasks') return taskSchemas();
  if (path === '/api/changes') return { ...commonSchemas(), ...changeSchemas() };
  return { ...commonSchemas(), ...transactionSchemas() };
}

function commonSchemas(): Record<string, Schema> {
  return {
    address: { type: ['string', 'null'], description: 'host:port; null: as each client arrives.' },
    count: integer('TSOs to allocate, 1 to 10000.'),
    encoding: oneOf('Of keys, qualifiers and values. Default base64.', 'base64', 'utf8'),
    fixture: text('Name of a fixture.'),
    keep: flag('Also applies after a restart.'),
    lease: integer('Seconds until the pin expires, at most 7 days. Default 3600.'),
    local: flag("Shows this server's oracle, not its master's."),
    name: text('Name of a setting.'),
    namespace: text('A namespace.'),
    owner: text('Names the holder of a pin in lists and errors.'),
    pin: decimal('The TSO of a leased pin.'),
    pattern: text('Regular expression over the whole table name.'),
    row: text('Row key.'),
    server_id: text('The request is refused with 421 by any other server.'),
    value: { description: 'New value of the setting.' },
  };
}

function rowSchemas(): Record<string, Schema> {
  const names = { items: { type: 'string' } };
  return {
    after: text('Only rows beyond this key: the next_after of the previous page.'),
    after_tso: decimal('The TSO of a pin or of a frame. With after, that commit is resumed.'),
    as_of: text('Reads as of now, a TSO, milliseconds, an ISO 8601 time, or a time ago: -5m.'),
    cells: object('Values by family:qualifier.', { additionalProperties: { type: 'string' } }),
    column: list(
      'Families or family:qualifier to return, repeated or separated by commas. In a name, write a comma as \\x2C.',
      names,
    ),
    columns: list('Families and family:qualifier columns to delete. Absent: the row.', names),
    edit: flag('In a declared table, refuses the put if the record no longer exists.'),
    encoding: oneOf('Default text: UTF-8, with \\xNN for other bytes.', 'text', 'base64'),
    families: list('Names, or objects such as {"name":"f","VERSIONS":3}.', {
      items: { type: ['string', 'object'] },
    }),
    filter: text("A filter in HBase's filter language."),
    ignore_ttl: flag('Follows cells with a time to live, whose expiry is not reported.'),
    limit: integer('Rows of a page. In JSON 1 to 1000, default 100.'),
    progress: flag('Adds a watermark to each frame.'),
    refuse_ttl: flag('Fails at a cell that has its own time to live.'),
    index: text(
      'Reads in the order of this index. prefix, start and stop are then its values: [ada, 7].',
    ),
    max_cells: integer('Cells of a row at most; more_cells counts the others.'),
    max_value_bytes: integer('Longer values are cut, and their cell has a size.'),
    prefix: text('Only rows whose key starts with this.'),
    reversed: flag('Returns the same range in descending order.'),
    splits: list('Start keys of the regions after the first.', names),
    start: text('Lowest row key, inclusive.'),
    stop: text('Highest row key, exclusive.'),
    ts: decimal('Cell timestamp in milliseconds. Default: the time of the commit.'),
    typed: flag('Reads add json and deadline. A put encodes fields as `cellar put` does.'),
    types: object('Types by family:qualifier, family or HBASE_ROW_KEY. Null removes one.', {
      additionalProperties: { enum: [...VALUE_TYPES, null] },
    }),
    values: list('The family:qualifier columns whose cells are sent. Default: all.', names),
    versions: integer('Versions of each column at most. Default 1.'),
    where: list('Conditions as in `cellar scan --where`, such as temp > -5. All must hold.', names),
  };
}

function taskSchemas(): Record<string, Schema> {
  return {
    action: object('What a snapshot task does.'),
    client: object('The `protocol` and `release` of a command. Default: protocol 1.'),
    count: object('The scan options of a read that counts.'),
    dest: text('Backup folder on the server.'),
    dir: text('Folder on the server to import, or to fork into.'),
    from: { description: 'The earlier time of a diff.' },
    get: { description: 'The row of a read.' },
    hfiles: text('Folder on the server for the HFiles of a replay.'),
    keep: { type: ['boolean', 'null'], description: 'Whether the log is archived.' },
    options: object('The options of the library function of this task.'),
    out: text('Folder on the server to export into.'),
    release: text('The backup whose chain the archive of the WAL no longer serves.'),
    scan: object('The scan options of a read.'),
    snapshot: text('The table snapshot to export.'),
    src: text('Folder on the server with the log to replay.'),
    table: text('A table.'),
    tables: { type: ['array', 'null'], description: 'The tables to export; null: all.' },
    target: object('The get or scan to explain.'),
    task: text('For example backup, restore, export, import, fork, diff, check or read.'),
    to: { description: 'The later time of a diff.' },
    url: text('The cluster of a push or a pull.'),
    firstAskedMs: integer('Ignored.'),
  };
}

function changeSchemas(): Record<string, Schema> {
  return {
    follow: flag('Keeps the response open and sends new commits.'),
    format: oneOf('Format of a line.', ...FEED_FORMATS),
    from_tso: decimal('First TSO, inclusive.'),
    heartbeat: integer('Milliseconds between heartbeat lines.'),
    limit: integer('The page ends with the commit that reaches this many lines.'),
    mode: oneOf('Which changes are reported. Default DETAIL.', ...FEED_MODES),
    table: text('Tables, separated by commas. Default: all.'),
    to_tso: decimal('End of the range, exclusive.'),
    wrap: oneOf('Format inside a CloudEvent.', 'cell', 'debezium', 'doris'),
  };
}

function transactionSchemas(): Record<string, Schema> {
  return {
    abort_on_error: flag('A refused load aborts the transaction.'),
    after: decimal('Only transaction ids beyond this: the next_after of the previous page.'),
    allow_replay: flag('Lets the job write again what its predecessors have committed.'),
    bqual: text('XA branch qualifier, in hex.'),
    by_hand: flag("Writes the decision and the caller to the server's log."),
    checkpoint: integer('The last checkpoint that the subtask restored or took; 0 for none.'),
    db: text('Same as namespace.'),
    epoch: integer("The producer's epoch, from fence."),
    expect: object('The rows and cells that must have been loaded.'),
    format: integer('XA format id.'),
    from: list('The restored states: run, table, prefix, checkpoint, after.', {
      items: { type: 'object' },
    }),
    gtrid: text('XA global transaction id, in hex.'),
    idle_transaction_timeout: integer('Seconds without a load or read before the abort.'),
    isolation: oneOf('Default blind.', 'blind', 'snapshot', 'serializable'),
    items: list('Several transactions, decided one by one.', { items: { type: 'object' } }),
    job: text('Name of the program or job, for listings.'),
    job_id: text('Id of the job, new for each submission.'),
    label: text('Name of the transaction, unique in its namespace.'),
    limit: integer('Entries of a page.'),
    one_phase: flag('Prepares and commits in one request.'),
    onephase: flag('Commits without a prepare.'),
    parallelism: integer('Number of subtasks.'),
    prefix: text('The start of labels, or of XA global ids.'),
    prepared_timeout: integer('Seconds from the prepare to the abort.'),
    producer: text('Name of the writer, for fencing.'),
    request_id: text('A begin that is repeated with this id returns the first result.'),
    resume: flag('Makes an ended branch active again.'),
    reversed: flag('Lists the newest first.'),
    run: text('The run, from join.'),
    seq: integer('Number of the load in its transaction; a repeat is ignored.'),
    settled: flag('The restored transactions are all committed.'),
    since: decimal('The TSO from join.'),
    sink: text('Id of the sink in its job.'),
    state: oneOf('Only transactions in this state.', 'OPEN', 'PREPARED', 'COMMITTED', 'ABORTED'),
    subtask: integer('Index of the subtask, from 0.'),
    table: text('A table.'),
    timeout: integer('Seconds from the begin to the prepare.'),
    timestamps: oneOf('The time that cells without a timestamp get.', 'commit', 'load'),
    tombstone: flag('If there is no such transaction, refuses a later begin of the label.'),
    txn_id: decimal('Id of the transaction.'),
    xid: object('format, gtrid and bqual.'),
  };
}
