import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exposition } from '@holdfast/base/metrics';
import { mysqldSamples, type ServerSnapshot } from './mysqld-metrics.ts';

const named = (values: Record<string, string>): ServerSnapshot['status'] =>
  Object.entries(values).map(([Variable_name, Value]) => ({ Variable_name, Value }));

async function metricsText(snapshot: ServerSnapshot | undefined): Promise<string> {
  return (await exposition(mysqldSamples(snapshot))).replaceAll(/^(# HELP .*)?\n/gm, '');
}

test("a server's metrics have the names and labels of mysqld_exporter", async () => {
  const text = await metricsText({
    status: named({
      Com_select: '5',
      Threads_connected: '3',
      Innodb_buffer_pool_pages_free: '7',
      Innodb_buffer_pool_pages_flushed: '9',
      Com_insert: '6',
      wsrep_cluster_status: 'Primary',
      Ssl_cipher: 'AES',
    }),
    variables: named({ read_only: 'OFF', version: '10.11 "x"', max_connections: '151' }),
    replicas: [
      { Connection_name: '', Master_Host: 'db-1', Slave_IO_Running: 'Yes', Seconds_Behind_Master: null },
    ],
  });
  assert.equal(
    text,
    `# TYPE mysql_up gauge
mysql_up 1
# TYPE mysql_global_status_commands_total counter
mysql_global_status_commands_total{command="select"} 5
mysql_global_status_commands_total{command="insert"} 6
# TYPE mysql_global_status_threads_connected gauge
mysql_global_status_threads_connected 3
# TYPE mysql_global_status_buffer_pool_pages gauge
mysql_global_status_buffer_pool_pages{state="free"} 7
# TYPE mysql_global_status_buffer_pool_page_changes_total counter
mysql_global_status_buffer_pool_page_changes_total{operation="flushed"} 9
# TYPE mysql_global_status_wsrep_cluster_status gauge
mysql_global_status_wsrep_cluster_status 1
# TYPE mysql_global_variables_read_only gauge
mysql_global_variables_read_only 0
# TYPE mysql_global_variables_max_connections gauge
mysql_global_variables_max_connections 151
# TYPE mysql_version_info gauge
mysql_version_info{innodb_version="",version="10.11 \\"x\\"",version_comment=""} 1
# TYPE mysql_slave_status_slave_io_running gauge
mysql_slave_status_slave_io_running{master_host="db-1",master_uuid="",channel_name="",connection_name=""} 1
`,
  );
});

test('a server that does not respond is down', async () => {
  assert.equal(await metricsText(undefined), '# TYPE mysql_up gauge\nmysql_up 0\n');
});
