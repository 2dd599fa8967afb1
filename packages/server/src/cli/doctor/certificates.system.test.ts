import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { bundle, ca, Certificate } from '../../../test/fixtures/company-pki.ts'
import { emptyFolder, runDoctor } from '../../../test/fixtures/doctor/run-doctor.ts'
import { folderWith } from '../../../test/fixtures/etcd-files.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { checkCertificates } from './certificates.ts'

// `synod doctor` reports certificates that are invalid, expire soon or were revoked.

/** A certificate for the host synod-a, made for these tests. It is valid from 2026-11-30 to 2027-02-28. */
const certificate = `-----BEGIN CERTIFICATE-----
MIIBhzCCAS2gAwIBAgIUfIPhPFFgYxzqqrWme7hFReBENdUwCgYIKoZIzj0EAwIw
DDEKMAgGA1UEAwwBYTAeFw0yNjExMzAwNzMzMTZaFw0yNzAyMjgwNzMzMTZaMAwx
CjAIBgNVBAMMAWEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARO3Sf2G3swP/qZ
BGYDaLNSUBDgmH85rlYLg7CoheVlxz4IOqGXnvoeYgp8PtchsCZv/13UcHOzvSg/
LknwQxSNo20wazAdBgNVHQ4EFgQUWoIGPWCt9NR7UbBt6IYZ2aBS+SowHwYDVR0j
BBgwFoAUWoIGPWCt9NR7UbBt6IYZ2aBS+SowDwYDVR0TAQH/BAUwAwEB/zAYBgNV
HREEETAPggdzeW5vZC1hhwQKAAABMAoGCCqGSM49BAMCA0gAMEUCIAt1Bzu1P6H9
lZMfayIsQicRvBOw821OO3byBpphwqNFAiEAss59gCTvEd/3iOrygXSMXOUumt5+
o5B4Xq3gvPas9Yw=
-----END CERTIFICATE-----`

describe('revocation lists', () => {
  test.each([
    { revoked: 'leaf', reasons: ['its certificate was revoked'] },
    { revoked: 'intermediate', reasons: ['a CA of its certificate was revoked'] },
    { revoked: 'sibling', reasons: [] },
  ] as const)(
    'the peer certificate is checked against a list that revokes the $revoked',
    async ({ revoked, reasons }) => {
      // The member's certificate is the leaf. The sibling is another CA under the same root, and not in its chain.
      const root = ca()
      const intermediate = ca(root)
      const leaf = new Certificate({ names: ['127.0.0.1'], purposes: ['server', 'client'] }, intermediate)
      const crl = { leaf, intermediate, sibling: ca(root) }[revoked].revocation()
      // Each file is named after its flag: `cert` is for --peer-cert-file.
      const files = { cert: bundle([leaf, intermediate]), key: leaf.key, 'trusted-ca': root.pem, crl }
      const directory = folderWith(files)
      const port = await freePorts(2)
      chmodSync(join(directory, 'key'), 0o600)

      const { checks } = await runDoctor([
        `--data-dir=${emptyFolder()}`,
        `--listen-client-urls=http://127.0.0.1:${port}`,
        `--initial-advertise-peer-urls=https://127.0.0.1:${port + 1}`,
        ...Object.keys(files).map((name) => `--peer-${name}-file=${join(directory, name)}`),
      ])

      // Whether the test machine's disk passes is not under test.
      const problems = checks.filter(({ check, status }) => status === 'problem' && !check.startsWith('disk'))
      expect(problems).toMatchObject(reasons.map((reason) => ({ found: expect.stringContaining(`because ${reason}`) })))
    },
  )
})

/** The current time, for tests in which the period of validity does not matter. */
const anyTime = 0

function fileWith(text: string): string {
  const path = join(emptyFolder(), 'certificate.pem')
  writeFileSync(path, text)
  return path
}

test.each([
  { date: '2026-11-01', status: 'problem', message: 'not valid before' },
  { date: '2026-12-02', status: 'ok', message: 'valid for 88 days' },
  { date: '2027-02-20', status: 'warning', message: 'expires in 8 days' },
  { date: '2027-03-01', status: 'problem', message: 'expired on' },
])('on $date, the certificate has the status $status', ({ date, status, message }) => {
  const findings = checkCertificates('--cert-file', fileWith(certificate), Date.parse(date))

  expect(findings).toMatchObject([{ status, found: expect.stringContaining(message) }])
  expect(findings[0]?.found).toContain('DNS:synod-a')
})

test('every certificate in a bundle is checked', () => {
  const path = fileWith(`${certificate}\n${certificate}`)

  expect(checkCertificates('--trusted-ca-file', path, anyTime)).toHaveLength(2)
})

test('a certificate that is invalid or missing is a problem', () => {
  const notPem = fileWith('nothing')
  const damaged = fileWith(certificate.replace('MII', 'AAA'))

  for (const path of [notPem, damaged, '/nowhere.pem'])
    expect(checkCertificates('--cert-file', path, anyTime)).toMatchObject([{ status: 'problem' }])
})
