export { ZooKeeperServer } from './zookeeper_server.ts';
