import { describe, expect, test } from 'vitest'
import { TestAuthority } from '../../test/fixtures/certificates.ts'
import { bundle, ca as companyCa, Certificate } from '../../test/fixtures/company-pki.ts'
import { authority, writeTlsFiles } from '../../test/fixtures/tls/tls-files.ts'

// A member warns at startup if a certificate that it needs expires soon. The warning begins when half of the lifetime
// is left, but no earlier than 30 days and no later than 14 days before the end.
//
// A `TestAuthority`, such as `authority`, is a CA with 10 days left. It issues certificates that last `to` days from
// now. `writeTlsFiles` writes a certificate with its key (`pair`) and a CA file, and `open` loads them as a member
// does. The logged days are rounded down, so 10 days appear as 9.

describe('the warning before an expiry', () => {
  test('names only the CA if the certificate has 40 days left', () => {
    const files = writeTlsFiles({ pair: authority.issue({ to: 40 }), trustedCa: new TestAuthority().pem })

    files.open()

    expect(files.logged).toEqual([expect.stringMatching(/--trusted-ca-file .* expires in 9 days/)])
  })

  test('names a certificate that has 5 days left', () => {
    const files = writeTlsFiles({ pair: authority.issue({ to: 5 }) })

    files.open()

    expect(files.logged).toContainEqual(
      expect.stringMatching(/^warn: --cert-file .*a.crt expires in 4 days .*renew it/),
    )
  })

  test('does not name a new certificate that lasts 30 days', () => {
    // With a fixed limit of 30 days, this certificate would get a warning from its first day on.
    const files = writeTlsFiles({ pair: authority.issue({ to: 30 }) })

    files.open()

    expect(files.logged).not.toContainEqual(expect.stringContaining('--cert-file'))
  })
})

test('a certificate expires with its intermediate, but not with one that it does not need', () => {
  // The chain is root, middle, issuer, leaf. `companyCa(parent)` creates a CA below `parent`, or else a root, and
  // `days` is the start and the end of the validity, in days from now. `middle` expires in 5 days, and the leaf in 60.
  // The extra half day keeps those numbers from being rounded down.
  const root = companyCa()
  const middle = companyCa(root, { commonNames: ['Middle'], days: [-2, 5.5] })
  const issuer = companyCa(middle)
  const leaf = new Certificate({ days: [-2, 60.5] }, issuer)

  /** Opens the leaf with the CAs `inFile` after it. Returns the days until that file expires, and the logged lines. */
  const openLeaf = ({ inFile, trusted }: { inFile: Certificate[]; trusted: Certificate }) => {
    const pair = { certificate: bundle([leaf, ...inFile]), key: leaf.key }
    const files = writeTlsFiles({ pair, trustedCa: trusted.pem })
    const [expiry] = files.open().expiries()
    const dayMs = 86_400_000
    return { daysLeft: Math.floor((Number(expiry?.time) - Date.now()) / dayMs), logged: files.logged }
  }
  const warning = expect.stringMatching(/^warn: the CA Middle in --cert-file .* expires in 5 days/)
  const expiresWithMiddle = { daysLeft: 5, logged: [warning] }
  const expiresWithLeaf = { daysLeft: 60, logged: [] }

  expect(openLeaf({ inFile: [issuer, middle], trusted: root })).toEqual(expiresWithMiddle)
  // If the trusted CA is unrelated, no certificate of the chain is trusted directly, so all of them count as needed.
  expect(openLeaf({ inFile: [root, middle, issuer], trusted: companyCa() })).toEqual(expiresWithMiddle)

  // `middle` is not needed if the CA below it is trusted, or if the file also has its renewal.
  expect(openLeaf({ inFile: [issuer, middle], trusted: issuer })).toEqual(expiresWithLeaf)
  const renewedMiddle = companyCa(root, { renews: middle })
  expect(openLeaf({ inFile: [issuer, middle, renewedMiddle], trusted: root })).toEqual(expiresWithLeaf)
})
