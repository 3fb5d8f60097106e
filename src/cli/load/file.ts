/** The input of a load: opens it for a pass in the form that fits, and checks it before the load. */
import { hasCodecs } from '../../base/model/index.ts';
import { TextReader, UnreadableFileException } from '../../base/text/index.ts';
import { RecordCheck, lacksField } from '../options/record_check.ts';
import type { CliIo } from '../runtime/context.ts';
import { escapeControls } from '../runtime/output.ts';
import type { FieldRole } from './columns.ts';
import { columnsEncoding, planColumns } from './columns_form.ts';
import { planHeader } from './header_form.ts';
import type { IndexCheck } from './index_check.ts';
import { isJsonLines, planJson } from './json_form.ts';
import {
  loadLine,
  type FileFlags,
  type LoadContext,
  type LoadLine,
  type LoadPlan,
} from './plan.ts';
import { keepStream, openInput, streamInput, type Input } from './source.ts';
import type { WriteCheck } from './write_check.ts';

export interface LoadFileOptions {
  readonly flags: FileFlags & { readonly batch: number };
  /** The words of --columns; null to go by the header. */
  readonly roles: readonly FieldRole[] | null;
  /** True keeps standard input or a pipe in memory, for a check before the load. */
  readonly isReadTwice: boolean;
}

/** Bad lines that a refusal quotes. */
const QUOTED_MAX = 3;

const nameOf = (path: string): string => (path === '-' ? 'standard input' : path);

export class LoadFile {
  /** As given; `-` is standard input. */
  readonly path: string;
  readonly name: string;
  readonly #options: LoadFileOptions;
  readonly #open: () => Promise<Input>;

  private constructor(path: string, options: LoadFileOptions, open: () => Promise<Input>) {
    this.path = path;
    this.name = nameOf(path);
    this.#options = options;
    this.#open = open;
  }

  /** Throws FileNotFoundException. */
  static async open(io: CliIo, path: string, options: LoadFileOptions): Promise<LoadFile> {
    const { fs } = io.env;
    const stream = path === '-' ? io.stdin : ((await fs.openPipe?.(path)) ?? null);
    if (stream === null) {
      await openInput(fs, path);
      return new LoadFile(path, options, () => openInput(fs, path));
    }
    const chunks = options.isReadTwice ? await keepStream(stream, nameOf(path)) : stream;
    return new LoadFile(path, options, async () => streamInput(chunks, nameOf(path)));
  }

  /** Begins a pass over the file. Throws UnreadableFileException. */
  async read(
    context: LoadContext,
    warn: (message: string) => void,
  ): Promise<{ input: Input; plan: LoadPlan }> {
    const { flags, roles } = this.#options;
    const input = await this.#open();
    const reader = new TextReader(input.chunks, {
      name: this.name,
      encoding: roles === null ? (flags.encoding ?? 'auto') : columnsEncoding(flags),
      remedy: 'give --encoding, or save it as UTF-8',
    });
    try {
      let plan: LoadPlan;
      if (roles === null) {
        const sample = await reader.sample();
        plan = isJsonLines(sample, this.name)
          ? planJson(reader, flags, context, warn)
          : planHeader(reader, sample, flags, context, warn);
      } else plan = await planColumns(reader, roles, flags, warn);
      if (!hasCodecs(context.saved)) return { input, plan };
      return { input, plan: { ...plan, lines: checkRecords(plan, context, flags) } };
    } catch (error) {
      await reader.close();
      throw error;
    }
  }
}

/** Yields the lines, with a fault for each that the table's saved codecs could not decode, or that is no record. */
async function* checkRecords(
  plan: LoadPlan,
  { saved }: LoadContext,
  { typed = false }: FileFlags,
): AsyncGenerator<LoadLine[]> {
  const remedy = typed ? '' : "; --typed converts a file to the table's types";
  for await (const lines of plan.lines) {
    const given = plan.types?.();
    const check = new RecordCheck(
      saved,
      remedy,
      (column) => given?.get(column) ?? (typed ? 'binary' : undefined),
    );
    yield lines.map((one) =>
      'fault' in one
        ? one
        : loadLine(one.line, () => {
            check.checkValues(one.put.put, one.put.values);
            const [missing] = check.missingFields(one.put.values);
            if (missing !== undefined && plan.hasCellLines?.() !== true) throw lacksField(missing);
            return one.put;
          }),
    );
  }
}

/**
 * Reads the whole file without writing, and returns its check of the indexes. Throws
 * UnreadableFileException if it has more than `errorsMax` bad lines.
 */
export async function checkLines(
  file: LoadFile,
  context: LoadContext,
  errorsMax: number,
  writes: WriteCheck,
  newIndexCheck: () => IndexCheck | null,
): Promise<IndexCheck | null> {
  const { conventions } = context;
  let indexes = newIndexCheck();
  const { plan } = await file.read(context, () => undefined);
  const quoted: string[] = [];
  let badCount = 0;
  for await (const read of plan.lines) {
    if (conventions.hasGuessed) indexes = null;
    const lines = read.map((one) =>
      'put' in one ? loadLine(one.line, () => writes.check(one.put)) : one,
    );
    for (const line of (await indexes?.check(lines)) ?? lines) {
      if ('fault' in line && badCount++ < QUOTED_MAX)
        quoted.push(`${file.name}:${line.line}: ${line.fault}`);
    }
  }
  // A value in the last line may have shown how one in the first is spelled.
  const { hasGuessed } = conventions;
  conventions.endSurvey();
  if (hasGuessed) return checkLines(file, context, errorsMax, writes, newIndexCheck);
  if (badCount <= errorsMax) return indexes;
  const summary = `nothing was loaded: ${file.name} has ${badCount} bad line(s), which --max-errors ${badCount} leaves out`;
  throw new UnreadableFileException([summary, ...quoted].map(escapeControls).join('\n'));
}
