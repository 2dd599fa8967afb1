import { expect, test } from 'vitest'
import { certificates, https, peerCertificates, refusal } from '../../../test/fixtures/config/default-options.ts'
import type { StartOptions } from '../start-settings.ts'

// Incomplete or contradictory TLS options cause an error that names the flags. `refusal` resolves the default options
// with the given changes, and returns the error message. `https` makes the client port use TLS, and `certificates` and
// `peerCertificates` give the files for each port.

// Each case is the options that differ from the defaults, and a part of the error.
const refusedTls: [Partial<StartOptions>, string | RegExp][] = [
  [{ ...https, certFile: 's.crt' }, '--cert-file is given without --key-file'],
  [{ ...https, keyFile: 's.key' }, '--key-file is given without --cert-file'],
  [{ ...https, certFile: '', keyFile: 's.key' }, '--cert-file is empty'],
  [{ ...certificates }, '--cert-file is given, but --listen-client-urls is http://127.0.0.1:2379, which is plaintext'],
  [{ ...https, ...certificates, clientCertAuth: true }, '--client-cert-auth needs --trusted-ca-file'],
  [{ trustedCaFile: 'ca.crt' }, '--trusted-ca-file is given without --cert-file and --key-file'],
  [{ ...https, ...certificates, clientCertAllowedCn: 'x' }, 'is given without --trusted-ca-file'],
  [
    { ...https, ...certificates, trustedCaFile: 'c', clientCertAllowedCn: 'x', clientCertAllowedHostname: 'y' },
    'both given',
  ],
  [{ initialCluster: 'default=https://127.0.0.1:2380' }, /https:\/\/127.0.0.1:2380 needs --peer-cert-file/],
  [{ initialCluster: 'default=http://127.0.0.1:2380,b=https://127.0.0.1:1' }, /127.0.0.1:1 needs --peer-cert-file/],
  [{ ...peerCertificates }, '--peer-cert-file is given, but --listen-peer-urls is http://127.0.0.1:2380'],
  [{ peerCertFile: 'p.crt', peerKeyFile: 'p.key' }, '--peer-cert-file needs --peer-trusted-ca-file'],
  [{ peerClientCertAuth: true }, '--peer-client-cert-auth is given without --peer-cert-file'],
  [
    { ...peerCertificates, initialCluster: 'default=https://127.0.0.1:1', listenPeerUrls: 'http://127.0.0.1:1' },
    'both must use the same scheme',
  ],
  [{ tlsMinVersion: 'TLS1.3', tlsMaxVersion: 'TLS1.2', ...https, ...certificates }, 'is older than --tls-min-version'],
  [
    { ...https, ...certificates, cipherSuites: 'TLS_RSA_WITH_RC4_128_SHA' },
    'TLS_RSA_WITH_RC4_128_SHA" is not supported',
  ],
  [
    {
      ...https,
      ...certificates,
      tlsMinVersion: 'TLS1.3',
      cipherSuites: 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
    },
    'belongs to an allowed TLS version: TLSv1.3',
  ],
  [{ ...https, ...certificates, listenCurvePreferences: 'X25519,secp112r1' }, '"secp112r1" is not supported'],
  [{ autoTls: true, trustedCaFile: 'x' }, '--trusted-ca-file is given without --cert-file'],
  [{ peerAutoTls: true, peerClientCertAuth: true }, '--peer-client-cert-auth is given without'],
  [{ peerAutoTls: true, listenPeerUrls: 'http://0.0.0.0:2380' }, /does not authenticate peers.*--insecure-peers/],
  [{ peerAutoTls: true, engine: 'pbft' }, '--peer-auto-tls cannot be used with --engine pbft'],
  [{ clientCrlFile: 'x' }, '--client-crl-file is given without --cert-file'],
  [{ certFile: 'x', keyFile: 'y', clientCrlFile: 'x' }, '--client-crl-file is given without --trusted-ca-file'],
  [{ peerCrlFile: 'x' }, '--peer-crl-file is given without'],
]

for (const [options, message] of refusedTls) {
  test(`${JSON.stringify(options)} is refused, and says why`, () => {
    expect(refusal(options)).toMatch(message)
  })
}
