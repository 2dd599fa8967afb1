import { expect, test } from 'vitest'
import { refusal } from '../../test/fixtures/config/default-options.ts'
import type { StartOptions } from './start-settings.ts'

// Invalid options cause an error that explains them. `refusal` resolves the default options with the given changes,
// and returns the error message.

// Each case is the options and a part of the error.
const refused: [Partial<StartOptions>, string][] = [
  [{ autoCompactionRetention: 'soon' }, '--auto-compaction-retention soon: soon is not a duration'],
  [{ autoCompactionRetention: '-1' }, '-1 is not a duration'],
  [{ autoCompactionRetention: '5ms' }, 'at least 1s is expected'],
  [{ autoCompactionRetention: '99999999999999' }, 'is too large'],
  [{ autoCompactionMode: 'revision', autoCompactionRetention: '5m' }, 'a number of revisions is expected'],
  [{ name: '' }, '--name'],
  [{ name: '../up' }, '--name'],
  [{ name: 'a=b' }, '--name'],
  [{ electionTimeout: 400 }, 'at least 5 times'],
  [{ listenClientUrls: 'https://127.0.0.1:2379' }, 'needs --cert-file and --key-file'],
  [{ listenClientUrls: 'ftp://x:1' }, 'only http://'],
  [{ listenClientUrls: 'http://127.0.0.1' }, 'expected http://host:port'],
  [{ listenClientUrls: 'http://127.0.0.1:99999' }, 'expected http://host:port'],
  [{ listenClientUrls: 'http://127.0.0.1:2379/path' }, 'expected http://host:port'],
  [{ listenClientUrls: 'http://127.0.0.1:2380' }, 'both on port 2380'],
  [{ initialCluster: 'a=http://127.0.0.1:1' }, 'does not contain --name default'],
  [{ initialCluster: 'default' }, 'expected name=http://host:port'],
  [{ initialCluster: 'default=http://127.0.0.1:1,default=http://127.0.0.1:2' }, 'default appears twice'],
  [{ initialCluster: 'default=http://127.0.0.1:1,b=http://127.0.0.1:1' }, 'http://127.0.0.1:1 appears twice'],
  [{ initialCluster: 'default=http://0.0.0.0:1' }, 'can connect to'],
  [{ initialCluster: 'default=http://127.0.0.1:1', initialAdvertisePeerUrls: 'http://127.0.0.1:2' }, 'must be equal'],
  [{ listenPeerUrls: 'http://127.0.0.1:1,https://127.0.0.1:2' }, 'must use the same scheme'],
  [{ listenPeerUrls: 'http://127.0.0.1:1,http://0.0.0.0:2' }, '--insecure-peers'],
  [{ listenPeerUrls: 'unix:///peer.sock' }, 'only http://'],
  [{ listenClientUrls: `unix:///${'x'.repeat(103)}` }, 'a path of 1 to 103 bytes'],
  [{ listenClientUrls: 'unixs:///client.sock' }, 'needs --cert-file'],
  [{ cors: 'https://example.com/app' }, 'an origin without a path'],
  [{ cors: 'example.com' }, 'an origin without a path'],
  [{ peerClientCertFile: 'a', peerClientKeyFile: 'b' }, 'is given without --peer-cert-file'],
  [{ listenClientUrls: '[fd00::2]:2379' }, 'write https://[fd00::2]:2379, with --cert-file'],
  [{ listenMetricsUrls: '10.0.0.1:2381' }, '--listen-metrics-urls: 10.0.0.1:2381 can be reached from other machines'],
  [{ listenMetricsUrls: 'http://127.0.0.1:2379' }, 'is already used for clients or peers'],
  [{ listenMetricsUrls: 'http://127.0.0.1:2380' }, 'is already used for clients or peers'],
  [
    { listenMetricsUrls: 'https://127.0.0.1:1' },
    '--listen-metrics-urls: https://127.0.0.1:1 needs --cert-file and --key-file',
  ],
  [{ listenMetricsUrls: '' }, '--listen-metrics-urls: an entry is empty: expected http://host:port'],
]
for (const [options, message] of refused) {
  test(`${JSON.stringify(options)} is refused, and says why`, () => {
    expect(refusal(options)).toContain(message)
  })
}
