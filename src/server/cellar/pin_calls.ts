/** The calls by which a client pins a TSO, for a snapshot or an export. */
import { IllegalArgumentException, requireArray, requireObject } from '../../base/model/index.ts';
import type { SnapshotOptions } from '../../base/model/index.ts';
import { grantLease, surveyExport } from '../../tools/export/index.ts';
import type { LeaseRequest, Survey, SurveyRequest } from '../../tools/export/index.ts';
import type { SessionDependencies, SessionResources } from './session_resources.ts';

interface Pin {
  readonly id: string;
  readonly tso: bigint;
  readonly name: string | null;
}

export class PinCalls {
  readonly #deps: SessionDependencies;
  readonly #resources: SessionResources;
  readonly #ended: AbortSignal;

  constructor(deps: SessionDependencies, resources: SessionResources, ended: AbortSignal) {
    this.#deps = deps;
    this.#resources = resources;
    this.#ended = ended;
  }

  async pin(options?: SnapshotOptions): Promise<Pin> {
    const id = this.#resources.newId('pin');
    const pin = await this.#deps.connection.snapshot(options);
    if (pin.name === null) this.#resources.keep(id, { close: () => pin.release() });
    return { id, tso: pin.tso, name: pin.name };
  }

  /** Returns the survey of a client's export, and the id of the pin on its TSO. */
  async surveyExport(request: SurveyRequest): Promise<Survey & { readonly id: string }> {
    requireObject(request, 'The request of a survey');
    if (typeof request.tso !== 'bigint') throw new IllegalArgumentException('a survey needs a TSO');
    if (request.tables !== null) requireArray(request.tables, 'The tables of a survey');
    const id = this.#resources.newId('pin');
    const { connection } = this.#deps;
    const work = { isStopped: () => this.#ended.aborted };
    const { release, ...survey } = await connection.service.track(() =>
      surveyExport(connection, request, work),
    );
    this.#resources.keep(id, { close: release });
    return { ...survey, id };
  }

  /** Pins the history that a client's export reads for one lease, and returns the pin's id. */
  leaseExport(request: LeaseRequest): string {
    requireObject(request, 'The request of a lease');
    const id = this.#resources.newId('pin');
    this.#resources.keep(id, { close: grantLease(this.#deps.connection, request) });
    return id;
  }

  async openPin(name: string): Promise<Pin> {
    const { tso } = await this.#deps.connection.openSnapshot(name);
    return { id: '', tso, name };
  }
}
