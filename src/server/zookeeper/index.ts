export { ZooKeeperServer } from './zookeeper_server.ts';
export { checkZnodeParent } from './znodes.ts';
