/**
 * The test files that the gate leaves to the release check, by folder. Each takes long for what an
 * ordinary change can break: kills, large volumes, real waits and old releases.
 */
const NAMES = {
  model: 'load/disks sim/seeds year/year totals/totals backup/schedule/housekeeping',
  'model/engine': 'takeover load/crashes',
  slow: 'tools/tasks/command_task cli/load/round_trip cli/load/kept_rows',
  process: `stored_data exactly_once modes interrupt switched_link backup_tools_kill io/lock
    backup/s3_bucket calls/beside_tx_model client/record_expiry faults/real_disks tso/failover
    check/sweep check/interrupted level/large level/abstract_suite package/installed`,
  'process/cli': 'load_memory dump_memory bench targets',
  'process/migration': 'released_states indexes kills',
  'process/multiprocess': 'processes jobs commands secondaries books',
  'process/server': 'large_values read_ceiling hot_rows held_memory request_memory',
};

export const LONG = Object.entries(NAMES).flatMap(([folder, names]) =>
  names.split(/\s+/).map((name) => `${import.meta.dirname}/${folder}/${name}.test.ts`),
);
