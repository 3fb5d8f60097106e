/** ClientService: reads and writes of HBase's clients (Client.proto). */
import { RemoteException } from '../exceptions.ts';
import type { RpcMethod, RpcService, ServerDependencies } from '../service.ts';
import { BulkLoads } from './bulk_load.ts';
import { Endpoints } from './endpoints.ts';
import { Gets } from './get.ts';
import { Multi } from './multi.ts';
import { Mutates } from './mutate.ts';
import { RegionFinder } from './regions.ts';
import { Scans } from './scan.ts';
import { Scanners } from './scanners.ts';

/** Returns the service. Its `close` ends all scanners. */
export function clientService(deps: ServerDependencies): RpcService {
  const { engine, env, limits, memory, systemRegions, classes } = deps;
  const regions = new RegionFinder(engine, systemRegions);
  const scanners = new Scanners(env, memory, limits);
  const gets = new Gets(engine, regions, classes);
  const mutates = new Mutates(engine, regions, classes);
  const endpoints = new Endpoints(engine, regions, mutates);
  const answerBytesMax = limits.scanBytesMax;
  const multi = new Multi({ engine, regions, gets, mutates, endpoints, answerBytesMax });
  const scans = new Scans({ engine, env, regions, scanners, limits, memory, classes });
  const bulkLoads = new BulkLoads(engine, regions, env.fs, deps);
  const methods: [string, RpcMethod][] = [
    ['Get', (call) => gets.get(call)],
    ['Mutate', (call) => mutates.mutate(call)],
    ['Multi', (call) => multi.multi(call)],
    ['Scan', (call) => scans.scan(call)],
    ['PrepareBulkLoad', () => bulkLoads.prepare()],
    ['BulkLoadHFile', (call) => bulkLoads.load(call)],
    ['CleanupBulkLoad', (call) => bulkLoads.cleanup(call)],
    ['ExecService', (call) => endpoints.exec(call)],
    ['ExecRegionServerService', noSuchService],
  ];
  return { name: 'ClientService', methods: new Map(methods), close: () => scanners.closeAll() };
}

function noSuchService(): never {
  throw new RemoteException(
    'UnknownProtocolException',
    'No registered coprocessor service found on this server',
  );
}
