import { chmodSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { connect, createServer } from 'node:tls'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Malformed } from 'synod/internal/core'
import type { Purpose } from './certificates/certificate.ts'
import { CommandError } from '../base/exit.ts'
import { configFor, silent } from '../../test/fixtures/one-node.ts'
import { temporaryFolder } from '../../test/fixtures/processes.ts'
import { revocationLists, TestAuthority, withoutSubject, writePair } from '../../test/fixtures/certificates.ts'
import { bundle, ca as companyCa, Certificate } from '../../test/fixtures/company-pki.ts'
import { Credentials } from './credentials.ts'
import { hostCheck, type CertificateCheck } from './material.ts'
import { openCredentials } from './open.ts'
import { readRevocations } from './revocations.ts'
import type { TlsSettings } from '../config/tls/tls-settings.ts'

// Goal: a bad file is reported at startup with its flag and advice, and files that are replaced at runtime are used
// unless they are bad. Method: files of each kind, on disk.
//
// `authority` is a CA that expires in 10 days. By default, it issues certificates for 127.0.0.1 that expire in 5 days;
// `from` and `to` set the validity in days from now. `companyCa(issuer)` creates a CA below `issuer`, or else a root.
// The logged days are rounded down, so the CA's 10 days appear as 9.

const authority = new TestAuthority()
const acceptAny: CertificateCheck = () => undefined

/** The TLS files of one port, the lines logged about them, and a function that opens them. */
interface Files {
  readonly settings: TlsSettings
  readonly directory: string
  readonly logged: string[]
  readonly open: (purposes?: readonly Purpose[], checkCertificate?: CertificateCheck) => Credentials
}

/**
 * Writes a certificate and its key to a.crt and a.key, and the trusted CA to ca.crt. With `undefined` for `pair`, the
 * certificate is a valid one.
 */
function writeFiles(pair = authority.issue(), ca: string | undefined = authority.pem): Files {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  const { cert, key } = writePair(folder.path, 'a', pair)
  const caFile = join(folder.path, 'ca.crt')
  writeFileSync(caFile, ca)

  const settings: TlsSettings = {
    certificate: { flag: '--cert-file', path: cert },
    key: { flag: '--key-file', path: key },
    authority: { flag: '--trusted-ca-file', path: caFile },
    allowedNames: undefined,
    allowedHosts: undefined,
    minVersion: 'TLSv1.2',
    maxVersion: undefined,
    ciphers: undefined,
    curves: undefined,
  }

  const logged: string[] = []
  const logAs = (level: string) => (message: string) => void logged.push(`${level}: ${message}`)
  const log = { ...silent, info: logAs('info'), warn: logAs('warn'), error: logAs('error') }
  const open = (purposes: readonly Purpose[] = ['server'], checkCertificate = acceptAny): Credentials =>
    new Credentials(settings, purposes, checkCertificate, log)
  return { settings, directory: folder.path, logged, open }
}

/** The error with which opening the files fails, or `accepted`. */
function failure({ open }: Files, purposes?: readonly Purpose[], checkCertificate?: CertificateCheck): string {
  try {
    open(purposes, checkCertificate)
  } catch (error) {
    if (error instanceof CommandError) return error.message
    throw error
  }
  return 'accepted'
}

describe('at startup', () => {
  test('valid files are accepted silently, except for a warning shortly before expiry', () => {
    // The certificate has 40 days left, so only the CA causes a warning.
    const longLived = writeFiles(authority.issue({ to: 40 }), new TestAuthority().pem)
    longLived.open()
    expect(longLived.logged).toEqual([expect.stringMatching(/--trusted-ca-file .* expires in 9 days/)])

    const shortLived = writeFiles()
    shortLived.open()
    expect(shortLived.logged).toContainEqual(
      expect.stringMatching(/^warn: --cert-file .*a.crt expires in 4 days .*renew it/),
    )
  })

  test('a new certificate that lasts 30 days causes no warning', () => {
    const fresh = writeFiles(authority.issue({ to: 30 }))
    fresh.open()

    expect(fresh.logged).not.toContainEqual(expect.stringContaining('--cert-file'))
  })

  test('a certificate expires with its intermediate, but not with one that it does not need', () => {
    // The chain is root, middle, issuer, leaf. `middle` expires in 5 days, and the leaf in 60.
    const root = companyCa()
    const middle = companyCa(root, { commonNames: ['Middle'], days: [-2, 5.5] })
    const issuer = companyCa(middle)
    const leaf = new Certificate({ days: [-2, 60.5] }, issuer)

    /**
     * Opens the leaf with the CAs `sent` in its file. Returns the days until that file expires, and the logged lines.
     */
    const opened = (sent: Certificate[], trusted: Certificate): unknown[] => {
      const tls = writeFiles({ certificate: bundle([leaf, ...sent]), key: leaf.key }, trusted.pem)
      const [expiry] = tls.open().expiries()
      return [Math.floor((Number(expiry?.time) - Date.now()) / 86_400_000), ...tls.logged]
    }
    const warning = expect.stringMatching(/^warn: the CA Middle in --cert-file .* expires in 5 days/)

    expect(opened([issuer, middle], root)).toEqual([5, warning])
    // An unrelated CA is trusted, so the whole chain is needed.
    expect(opened([root, middle, issuer], companyCa())).toEqual([5, warning])
    // `middle` is not needed if the CA below it is trusted, or if the file also has its renewal.
    expect(opened([issuer, middle], issuer)).toEqual([60])
    expect(opened([issuer, middle, companyCa(root, { renews: middle })], root)).toEqual([60])
  })

  test('a file that is missing or of the wrong kind is refused', () => {
    const missing = writeFiles()
    rmSync(missing.settings.key.path)
    expect(failure(missing)).toMatch(/^--key-file .*a.key cannot be read: ENOENT/)

    const empty = writeFiles()
    writeFileSync(empty.settings.certificate.path, 'nothing')
    expect(failure(empty)).toMatch(/^--cert-file .*a.crt has no certificate in PEM/)

    const noKey = writeFiles()
    writeFileSync(noKey.settings.key.path, authority.pem)
    expect(failure(noKey)).toMatch(/^--key-file .*a.key has no private key in PEM/)

    const damaged = writeFiles()
    writeFileSync(damaged.settings.certificate.path, authority.pem.replace(/M.{20}/, 'AAAA'))
    expect(failure(damaged)).toMatch(/^--cert-file .* has a certificate that cannot be read/)

    expect(failure(writeFiles(undefined, 'nothing'))).toMatch(/^--trusted-ca-file .*ca.crt has no certificate in PEM/)
  })

  test('a password-protected key is refused', () => {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const locked = writeFiles()
    const options = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' } as const
    writeFileSync(locked.settings.key.path, privateKey.export(options))

    expect(failure(locked)).toMatch(/^--key-file .* is encrypted/)
  })

  test('a key that belongs to another certificate is refused', () => {
    expect(failure(writeFiles({ ...authority.issue(), key: authority.issue().key }))).toMatch(
      /^--key-file .*a.key is not the key of --cert-file .*a.crt/,
    )
  })

  test('a certificate that has expired or is not valid yet is refused, and so is an expired CA', () => {
    expect(failure(writeFiles(authority.issue({ from: -3, to: -1 })))).toMatch(
      /^--cert-file .* expired on .*: renew it/,
    )
    expect(failure(writeFiles(authority.issue({ from: 1 })))).toMatch(/is not valid before .*check the clocks/)
    const ended = new TestAuthority('ended', -1).pem
    expect(failure(writeFiles(undefined, ended))).toMatch(/^--trusted-ca-file .*ca.crt expired on/)

    // During a CA rotation, the old CA may stay next to the new one.
    expect(failure(writeFiles(undefined, `${ended}${authority.pem}`))).toBe('accepted')
  })

  test('a peer certificate that the trusted CA did not sign is refused', () => {
    const other = new TestAuthority().pem
    expect(failure(writeFiles(undefined, other), ['server', 'client'])).toMatch(
      /^--cert-file .* is not signed by a CA in --trusted-ca-file .*: the other members/,
    )
    expect(failure(writeFiles(undefined, `${other}${authority.pem}`), ['server', 'client'])).toBe('accepted')
  })

  test('a certificate with the wrong purpose or host is refused', () => {
    expect(failure(writeFiles(authority.issue({ purposes: ['client'] })))).toMatch(/is not valid for servers/)
    expect(failure(writeFiles(authority.issue({ purposes: ['server'] })), ['server', 'client'])).toMatch(
      /not valid for clients/,
    )

    const checkCertificate = hostCheck([{ host: 'kv.prod.example', flag: '--advertise-client-urls' }])
    expect(failure(writeFiles(), ['server'], checkCertificate)).toMatch(
      /^--cert-file .* does not name kv.prod.example \(--advertise-client-urls\).*Its names are: 127.0.0.1$/,
    )
    expect(failure(writeFiles(authority.issue({ hosts: ['*.prod.example'] })), ['server'], checkCertificate)).toBe(
      'accepted',
    )
  })

  test('a CA file that holds a non-CA certificate is refused', () => {
    expect(failure(writeFiles(undefined, authority.issue({ name: 'leaf' }).certificate))).toMatch(
      /^--trusted-ca-file .* contains the certificate of leaf, which is not a CA/,
    )
  })

  test('a world-readable key causes a warning', () => {
    const exposed = writeFiles()
    chmodSync(exposed.settings.key.path, 0o644)
    exposed.open()

    expect(exposed.logged).toContainEqual(
      expect.stringMatching(/^warn: --key-file .* is accessible to all users.*chmod 600/),
    )
  })
})

describe('while a member runs', () => {
  // A change is loaded only when two checks in a row find the same files, so these tests check at least twice.

  function certificateStart(credentials: Credentials): string {
    return String(credentials.options().cert).slice(0, 200)
  }

  test('replaced files are reloaded when all of them have stopped changing', async () => {
    const tls = writeFiles()
    const credentials = tls.open()
    let renewals = 0

    const forget = credentials.onRenewed(() => renewals++)
    const before = certificateStart(credentials)
    await credentials.check()
    await credentials.check()
    expect([certificateStart(credentials), renewals]).toEqual([before, 0])

    const next = authority.issue({ name: 'next' })
    // Between the two writes, the files do not match.
    writeFileSync(tls.settings.key.path, next.key)
    await credentials.check()
    writeFileSync(tls.settings.certificate.path, next.certificate)
    await credentials.check()
    expect(renewals).toBe(0)
    await credentials.check()
    expect(renewals).toBe(1)
    expect(credentials.options().cert).toBe(next.certificate)
    expect(tls.logged.some((line) => line.startsWith('error'))).toBe(false)

    // A listener that was removed is not called.
    forget()
    credentials.reload()
    expect(renewals).toBe(1)
  })

  test('unusable files leave the old ones in effect, are reported once, and can be fixed', async () => {
    const tls = writeFiles()
    const credentials = tls.open()
    const before = credentials.context()
    const errors = (): string[] => tls.logged.filter((line) => line.startsWith('error'))

    const expired = authority.issue({ from: -3, to: -1 })
    writePair(tls.directory, 'a', expired)
    for (let i = 0; i < 5; i++) await credentials.check()
    expect(credentials.context()).toBe(before)
    expect(errors()).toEqual([expect.stringMatching(/the old ones stay in effect.*--cert-file .* expired/)])

    // Another problem is reported again.
    rmSync(tls.settings.key.path)
    for (let i = 0; i < 5; i++) await credentials.check()
    expect(errors()).toHaveLength(2)
    expect(credentials.context()).toBe(before)

    writePair(tls.directory, 'a', authority.issue())
    for (let i = 0; i < 2; i++) await credentials.check()
    expect(credentials.context()).not.toBe(before)
    expect(errors()).toHaveLength(2)
  })

  test('a renewal from a clock that is ahead is loaded once it is valid', async () => {
    const tls = writeFiles()
    const credentials = tls.open()
    const early = authority.issue({ from: 1 })
    writePair(tls.directory, 'a', early)

    vi.useFakeTimers({ toFake: ['Date'] })
    onTestFinished(() => void vi.useRealTimers())
    for (let hour = 0; hour < 100; hour++) {
      await credentials.check()
      vi.advanceTimersByTime(3_600_000)
    }

    expect(credentials.options().cert).toBe(early.certificate)
    expect(tls.logged.filter((line) => !line.startsWith('warn'))).toEqual([
      expect.stringMatching(/^error: .*is not valid before/),
      expect.stringMatching(/^info: certificates reloaded/),
    ])
  })

  test('a file replaced by a rename is detected', async () => {
    const tls = writeFiles()
    const credentials = tls.open()
    const other = writePair(tls.directory, 'b', authority.issue())
    renameSync(other.key, tls.settings.key.path)
    renameSync(other.cert, tls.settings.certificate.path)

    for (let i = 0; i < 2; i++) await credentials.check()
    expect(tls.logged).toContainEqual(expect.stringContaining('info: certificates reloaded'))
  })

  test('a new certificate must pass the same checks as the first', async () => {
    const tls = writeFiles()
    const credentials = tls.open(['server'], hostCheck([{ host: '127.0.0.1', flag: '--listen-client-urls' }]))
    writePair(tls.directory, 'a', authority.issue({ hosts: ['10.0.0.1'] }))

    for (let i = 0; i < 2; i++) await credentials.check()
    expect(tls.logged).toContainEqual(expect.stringMatching(/^error: .*does not name 127.0.0.1/))
  })

  test('name restrictions apply in addition to the CA check', () => {
    const { settings } = writeFiles()
    const limited = (limits: Partial<TlsSettings>, name: string): string | undefined => {
      const credentials = new Credentials({ ...settings, ...limits }, ['server'], acceptAny, silent)
      const { x509 } = authority.parsed({ name, hosts: [`${name}.example`] })
      return credentials.refuses(x509)
    }

    expect(limited({}, 'other')).toBeUndefined()
    expect(limited({ allowedNames: ['app', 'cron'] }, 'app')).toBeUndefined()
    expect(limited({ allowedNames: ['app', 'cron'] }, 'other')).toContain('"other", not app or cron')
    expect(limited({ allowedHosts: ['app.example'] }, 'app')).toBeUndefined()
    expect(limited({ allowedHosts: ['app.example'] }, 'other')).toContain('does not name app.example')
  })

  test('a certificate with an empty subject is accepted', () => {
    const { settings } = writeFiles()
    const nameless = new X509Certificate(withoutSubject)
    const refusal = (limits: Partial<TlsSettings>): string | undefined =>
      new Credentials({ ...settings, ...limits }, ['server'], acceptAny, silent).refuses(nameless)

    expect(refusal({})).toBeUndefined()
    expect(refusal({ allowedNames: [''] })).toBe('its certificate has no common name')
    expect(refusal({ allowedHosts: ['app.example'] })).toContain('does not name app.example')
  })
})

test('a TLS 1.2 client cannot renegotiate, before or after a renewal', async () => {
  const credentials = writeFiles().open()
  const server = createServer(credentials.options())
  onTestFinished(() => void server.close())
  credentials.onRenewed(() => server.setSecureContext(credentials.options()))
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  const { port } = Object(server.address()) as { port: number }

  for (const renewed of [false, true]) {
    if (renewed) credentials.reload()
    const refused = await new Promise<Error | null>((resolve) => {
      const options = { port, host: '127.0.0.1', rejectUnauthorized: false, maxVersion: 'TLSv1.2' } as const
      const socket = connect(options, () => void socket.renegotiate({}, resolve))
      socket.on('error', resolve)
      onTestFinished(() => void socket.destroy())
    })
    expect(refused).toMatchObject({ message: expect.stringContaining('no renegotiation') })
  }
})

test('all unreadable files are reported at once', () => {
  const config = configFor('m1', {
    listenClientUrls: 'https://127.0.0.1:0',
    certFile: '/nowhere/server.crt',
    keyFile: '/nowhere/server.key',
    initialCluster: 'm1=https://127.0.0.1:2380',
    peerCertFile: '/nowhere/peer.crt',
    peerKeyFile: '/nowhere/peer.key',
    peerTrustedCaFile: '/nowhere/ca.crt',
  })

  const flags = ['--cert-file', '--key-file', '--peer-cert-file', '--peer-key-file', '--peer-trusted-ca-file']
  const lines = flags.map((flag) => `${flag} /nowhere/.* cannot be read: .*`)
  expect(() => openCredentials(config, silent)).toThrow(new RegExp(`^${lines.join('\n')}$`))
})

test('peers are identified by host only if the member starts without a name in its certificate, and never with PBFT', () => {
  // A certificate can name its member, besides its hosts. The default one has only the host 127.0.0.1.
  const { settings, directory } = writeFiles()
  const config = configFor('m1', {
    initialCluster: 'm1=https://127.0.0.1:2380',
    peerCertFile: settings.certificate.path,
    peerKeyFile: settings.key.path,
    peerTrustedCaFile: join(directory, 'ca.crt'),
  })
  expect(() => openCredentials({ ...config, engine: 'pbft' }, silent)).toThrow('names no member, but --name is m1')
  const unnamed = openCredentials(config, silent)
  unnamed.close()
  expect(unnamed.peers?.identifiesByHost).toBe(true)

  // A member that starts with a named certificate requires names, and refuses a renewal without one.
  writePair(directory, 'a', authority.issue({ members: ['m1'] }))
  const errors: string[] = []
  const named = openCredentials(config, { ...silent, error: (message) => void errors.push(message) })
  named.close()
  expect(named.peers?.identifiesByHost).toBe(false)
  writePair(directory, 'a', authority.issue())
  named.reload()
  expect(errors).toEqual([expect.stringContaining('names no member')])

  // Without a name, the certificate must have the host of the member's peer URL.
  writePair(directory, 'a', authority.issue({ hosts: ['localhost'] }))
  expect(() => openCredentials(config, silent)).toThrow('does not name 127.0.0.1')
})

describe('certificate revocation lists', () => {
  test('are read from PEM and DER, and other files are refused', () => {
    // In the second PEM list, the issuer "ca" revokes the serial numbers 01 and 80FF. Each list has four runs of
    // dashes, so that list's body follows the sixth.
    const secondBody = revocationLists.split('-----')[6] ?? ''
    const der = Buffer.from(secondBody, 'base64')
    for (const file of [Buffer.from(revocationLists), der])
      expect(readRevocations(file)).toEqual(new Map([['ca', new Set([1n, 0x80ffn])]]))

    const cut = [der.subarray(0, -1), Buffer.from(revocationLists.slice(0, -30)), Buffer.alloc(0)]
    for (const file of [...cut, Buffer.from(authority.pem), new X509Certificate(authority.pem).raw])
      expect(() => readRevocations(file)).toThrow(Malformed)
  })

  test('refuse a certificate once the file lists it, and stay in effect if the file is damaged', async () => {
    const root = companyCa()
    const { settings, directory } = writeFiles(undefined, root.pem)
    const revocations = { flag: '--client-crl-file', path: join(directory, 'revoked') }
    const open = (): Credentials => new Credentials({ ...settings, revocations }, ['server'], acceptAny, silent)
    expect(open).toThrow(/^--client-crl-file .* cannot be read/)

    writeFileSync(revocations.path, revocationLists)
    const credentials = open()
    const leaf = new Certificate({}, root)
    const revoked = new X509Certificate(leaf.pem)
    const other = new X509Certificate(new Certificate({}, root).pem)
    expect(credentials.refuses(revoked)).toBeUndefined()

    for (const content of [leaf.revocation(), 'damaged']) {
      writeFileSync(revocations.path, content)
      await credentials.check()
      await credentials.check()
      expect(credentials.refuses(revoked)).toContain('was revoked')
      expect(credentials.refuses(other)).toBeUndefined()
    }
  })
})

test('an endless file is refused', () => {
  const revocations = { flag: '--client-crl-file', path: '/dev/zero' }
  expect(() => new Credentials({ ...writeFiles().settings, revocations }, ['server'], acceptAny, silent)).toThrow(
    '--client-crl-file /dev/zero has more than 100 MB',
  )
})

test('a self-signed certificate can be its own CA file, unlike one that a CA issued', () => {
  const { pem, key } = new Certificate({})
  expect(failure(writeFiles({ certificate: pem, key }, pem), ['server', 'client'])).toBe('accepted')
  expect(failure(writeFiles(undefined, authority.issue().certificate))).toContain('which is not a CA certificate')
})

// An application must not be able to connect as a member. If the peer port may trust an application's certificate, the
// only difference is that a member's is valid for both usages: as a server and as a client.
test("a peer needs both usages if the clients' CA may descend from the peers' CA", () => {
  const root = companyCa()
  const peerCa = companyCa(root)
  const { pem, key } = new Certificate({ names: ['127.0.0.1'] }, peerCa)
  const { settings, directory } = writeFiles({ certificate: pem, key }, peerCa.pem)
  const certFile = settings.certificate.path
  const keyFile = settings.key.path
  const trustedCaFile = join(directory, 'clients')
  const config = configFor('m1', {
    listenClientUrls: 'https://127.0.0.1:2379',
    initialCluster: 'm1=https://127.0.0.1:2380',
    certFile,
    keyFile,
    trustedCaFile,
    clientCertAuth: true,
    peerCertFile: certFile,
    peerKeyFile: keyFile,
    peerClientCertFile: certFile,
    peerClientKeyFile: keyFile,
    peerTrustedCaFile: join(directory, 'ca.crt'),
  })

  /** Whether one usage is enough if the clients' CA was issued by `issuer`. */
  const acceptsOneUsage = (issuer: Certificate | undefined): boolean | undefined => {
    writeFileSync(trustedCaFile, companyCa(issuer).pem)
    const credentials = openCredentials(config, silent)
    credentials.close()
    return credentials.peers?.acceptsOneUsage
  }

  // The clients' CA is a separate root, or a sibling of the peers' CA.
  expect(acceptsOneUsage(undefined)).toBe(true)
  expect(acceptsOneUsage(root)).toBe(true)
  // It is below the peers' CA, directly or through an intermediate.
  expect(acceptsOneUsage(peerCa)).toBe(false)
  expect(acceptsOneUsage(companyCa(peerCa))).toBe(false)
})

test('at a restart, a certificate that is out of date is logged and used', () => {
  const { settings } = writeFiles(authority.issue({ from: -3, to: -1 }))
  const errors: string[] = []
  const log = { ...silent, error: (message: string) => void errors.push(message) }

  const isRestart = true
  const credentials = new Credentials(settings, ['server'], acceptAny, log, isRestart)

  expect(Date.parse(credentials.certificate.validTo)).toBeLessThan(Date.now())
  expect(errors).toEqual([expect.stringMatching(/^--cert-file .* expired on/)])
})
