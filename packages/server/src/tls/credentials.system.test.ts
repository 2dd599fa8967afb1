import { describe, expect, test } from 'vitest'
import { silent } from '../../test/fixtures/one-node.ts'
import { TestAuthority } from '../../test/fixtures/certificates.ts'
import { Certificate } from '../../test/fixtures/company-pki.ts'
import { acceptAny, authority, verdictOn, writeTlsFiles } from '../../test/fixtures/tls/tls-files.ts'
import { Credentials } from './credentials.ts'
import { hostCheck } from './name-checks.ts'

// At startup, a certificate or CA that cannot work is refused, with its flag and advice. `writeTlsFiles` writes valid
// files except for what it is given, and `verdictOn` opens them and returns the error message or `accepted`.
// `authority` is the trusted CA. It issues certificates for 127.0.0.1, valid `from` and `to` a number of days from now.

/** A peer certificate must be valid both for servers and for clients. */
const peerPurposes = ['server', 'client'] as const

describe('a certificate at startup', () => {
  test('is refused if it has expired or is not valid yet', () => {
    const expired = writeTlsFiles({ pair: authority.issue({ from: -3, to: -1 }) })
    const early = writeTlsFiles({ pair: authority.issue({ from: 1 }) })

    expect(verdictOn(expired)).toMatch(/^--cert-file .* expired on .*: renew it/)
    expect(verdictOn(early)).toMatch(/is not valid before .*check the clocks/)
  })

  test('is refused for the peer port unless one of the trusted CAs has signed it', () => {
    const otherCa = new TestAuthority().pem
    const trustsOther = writeTlsFiles({ trustedCa: otherCa })
    const trustsBoth = writeTlsFiles({ trustedCa: `${otherCa}${authority.pem}` })

    expect(verdictOn(trustsOther, peerPurposes)).toMatch(
      /^--cert-file .* is not signed by a CA in --trusted-ca-file .*: the other members/,
    )
    expect(verdictOn(trustsBoth, peerPurposes)).toBe('accepted')
  })

  test('is refused if it lacks a purpose', () => {
    const onlyForClients = writeTlsFiles({ pair: authority.issue({ purposes: ['client'] }) })
    const onlyForServers = writeTlsFiles({ pair: authority.issue({ purposes: ['server'] }) })

    expect(verdictOn(onlyForClients, ['server'])).toMatch(/is not valid for servers/)
    expect(verdictOn(onlyForServers, peerPurposes)).toMatch(/not valid for clients/)
  })

  test('is refused unless it covers the advertised host', () => {
    const checkHost = hostCheck([{ host: 'kv.prod.example', flag: '--advertise-client-urls' }])
    const forLoopback = writeTlsFiles()
    const withWildcard = writeTlsFiles({ pair: authority.issue({ hosts: ['*.prod.example'] }) })

    expect(verdictOn(forLoopback, ['server'], checkHost)).toMatch(
      /^--cert-file .* does not name kv.prod.example \(--advertise-client-urls\).*Its names are: 127.0.0.1$/,
    )
    expect(verdictOn(withWildcard, ['server'], checkHost)).toBe('accepted')
  })
})

describe('a CA file at startup', () => {
  test('is refused only if all its CAs have expired', () => {
    const daysLeft = -1
    const expiredCa = new TestAuthority('ended', daysLeft).pem

    expect(verdictOn(writeTlsFiles({ trustedCa: expiredCa }))).toMatch(/^--trusted-ca-file .*ca.crt expired on/)
    // During a CA rotation, the old CA may stay next to the new one.
    expect(verdictOn(writeTlsFiles({ trustedCa: `${expiredCa}${authority.pem}` }))).toBe('accepted')
  })

  test('is refused if it holds a non-CA certificate', () => {
    const files = writeTlsFiles({ trustedCa: authority.issue({ name: 'leaf' }).certificate })

    expect(verdictOn(files)).toMatch(/^--trusted-ca-file .* contains the certificate of leaf, which is not a CA/)
  })

  test("may hold the member's self-signed certificate, but not one that a CA issued", () => {
    const { pem, key } = new Certificate({})
    const selfSigned = writeTlsFiles({ pair: { certificate: pem, key }, trustedCa: pem })
    const issued = writeTlsFiles({ trustedCa: authority.issue().certificate })

    expect(verdictOn(selfSigned, peerPurposes)).toBe('accepted')
    expect(verdictOn(issued)).toContain('which is not a CA certificate')
  })
})

test('at a restart, a certificate that is out of date is logged and used', () => {
  const { settings } = writeTlsFiles({ pair: authority.issue({ from: -3, to: -1 }) })
  const errors: string[] = []
  const log = { ...silent, error: (message: string) => void errors.push(message) }

  const isRestart = true
  const credentials = new Credentials(settings, ['server'], acceptAny, log, isRestart)

  expect(Date.parse(credentials.certificate.validTo)).toBeLessThan(Date.now())
  expect(errors).toEqual([expect.stringMatching(/^--cert-file .* expired on/)])
})
