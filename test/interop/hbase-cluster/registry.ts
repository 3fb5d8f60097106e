/** Runs before each test file: points CELLAR_HBASE at the shared cluster, by the project's registry. */
import { sharedCluster } from './shared_cluster.ts';

const { servers, zookeeper } = sharedCluster();
process.env['CELLAR_HBASE'] =
  process.env['CLUSTER_REGISTRY'] === 'zk'
    ? `hbase+zk://${zookeeper}/hbase`
    : `hbase+rpc://${servers[0]}`;
