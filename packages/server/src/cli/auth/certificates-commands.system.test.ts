import { X509Certificate } from 'node:crypto'
import { chmodSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { createServer, connect } from 'node:tls'
import fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import { memberNamesIn, memberUri, namesHost } from 'synod/internal/runtime'
import { TestAuthority, withoutSubject, writePair } from '../../../test/fixtures/certificates.ts'
import { runHere, temporaryFolder } from '../../../test/fixtures/processes.ts'

// Goal: the command creates the requested files, overwrites nothing, and keeps keys private. Method: run it, parse the
// results with Node.js (OpenSSL), and use them in handshakes.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output.

interface Folder {
  readonly path: string
  readonly create: (
    ...args: string[]
  ) => Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }>
  readonly read: (file: string) => X509Certificate
  readonly mode: (file: string) => string
}

/** A temporary certificate directory, with functions that run `certificates create` in it and inspect its files. */
function certificateFolder(): Folder {
  const temporary = temporaryFolder()
  onTestFinished(() => temporary[Symbol.dispose]())
  const path = `${temporary.path}/certificates`
  return {
    path,
    create: async (...args) => runHere(['certificates', 'create', '--directory', path, ...args]),
    read: (file) => new X509Certificate(readFileSync(`${path}/${file}`)),
    mode: (file) => (statSync(`${path}/${file}`).mode & 0o777).toString(8),
  }
}

// Member a has one address. Member b has a host name and an IPv6 address.
const members = ['--members', 'a=10.0.0.1,b=b.example,b=fd00::2']

describe('certificates create', () => {
  test('creates a CA, and the files for each member with its name', async () => {
    const { create, read } = certificateFolder()

    const { code, stdout } = await create(...members)

    expect(code).toBe(0)
    const authority = read('ca.crt')
    expect(authority.ca).toBe(true)

    const peer = read('members/b/peer.crt')
    expect(memberNamesIn(peer)).toEqual(['b'])
    expect(namesHost(peer, 'b.example')).toBe(true)
    expect(namesHost(peer, 'fd00::2')).toBe(true)
    expect(namesHost(peer, '10.0.0.1')).toBe(false)
    expect(namesHost(peer, 'b')).toBe(false)

    const server = read('members/a/server.crt')
    expect(memberNamesIn(server)).toEqual([])
    expect(['10.0.0.1', 'localhost', '127.0.0.1', '::1'].every((host) => namesHost(server, host))).toBe(true)

    const client = read('clients/client/client.crt')
    for (const certificate of [peer, server, client]) {
      expect(certificate.checkIssued(authority) && certificate.verify(authority.publicKey)).toBe(true)
      expect(certificate.publicKey.asymmetricKeyDetails).toMatchObject({ namedCurve: 'prime256v1' })
    }

    // The object identifiers of the extended key usages.
    const serverAuth = '1.3.6.1.5.5.7.3.1'
    const clientAuth = '1.3.6.1.5.5.7.3.2'
    expect(peer.keyUsage).toEqual([serverAuth, clientAuth])
    expect(server.keyUsage).toEqual([serverAuth])
    expect(client.keyUsage).toEqual([clientAuth])

    // It also prints how to start each member.
    expect(stdout).toContain('--initial-cluster a=https://10.0.0.1:2380,b=https://b.example:2380')
    expect(stdout).toMatch(/--name b[^]*--peer-cert-file [^ ]*members\/b\/peer.crt/)
  })

  test('makes keys and directories accessible only to their owner', async () => {
    const { create, mode, path } = certificateFolder()
    await create(...members)

    expect(['', 'members', 'members/a', 'clients/client'].map(mode)).toEqual(['700', '700', '700', '700'])
    expect(['ca.key', 'members/a/peer.key', 'members/a/server.key', 'clients/client/client.key'].map(mode)).toEqual(
      Array.from({ length: 4 }, () => '600'),
    )
    expect(['ca.crt', 'members/a/ca.crt', 'members/a/peer.crt'].map(mode)).toEqual(['644', '644', '644'])

    chmodSync(path, 0o755)
    expect((await create('--client', 'app')).stdout).toContain('chmod 700')
  })

  test('adds a member and a client with the same CA, and overwrites nothing', async () => {
    const { create, read } = certificateFolder()
    await create(...members)
    const caFingerprint = read('ca.crt').fingerprint256
    const peerFingerprint = read('members/a/peer.crt').fingerprint256

    // One existing member makes the whole command fail.
    const again = await create('--members', 'a=10.0.0.1,c=10.0.0.3')
    expect(again).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/members\/a: certificates already exist/) as string,
    })
    expect(() => read('members/c/peer.crt')).toThrow('ENOENT')

    const added = await create('--members', 'c=10.0.0.3', '--client', 'app')
    expect(added.stdout).toMatch(/synod member add c --peer-urls https:\/\/10.0.0.3:2380/)
    expect(read('ca.crt').fingerprint256).toBe(caFingerprint)
    expect(read('members/a/peer.crt').fingerprint256).toBe(peerFingerprint)
    expect(read('members/c/peer.crt').checkIssued(read('ca.crt'))).toBe(true)
    expect(read('clients/app/client.crt').subject).toContain('CN=app')

    expect((await create()).stderr).toContain('already has a CA')
  })

  test('renews all certificates or the named ones, and keeps their hosts and names', async () => {
    const { create, read } = certificateFolder()
    await create(...members, '--days', '10')
    const files = ['members/a/peer.crt', 'members/b/server.crt', 'clients/client/client.crt']
    const before = files.map((file) => read(file))

    expect((await create('--renew')).code).toBe(0)
    const after = files.map((file) => read(file))
    for (const [i, renewed] of after.entries()) {
      expect(renewed.serialNumber).not.toBe(before[i]?.serialNumber)
      expect(new Set(renewed.subjectAltName?.split(', '))).toEqual(new Set(before[i]?.subjectAltName?.split(', ')))
      // The renewed certificates have the default validity of a year, not the original ten days.
      expect(Date.parse(renewed.validTo) - Date.now()).toBeGreaterThan(360 * 86_400_000)
    }

    // Renewing only member a leaves member b alone.
    await create('--renew', '--members', 'a=10.9.9.9')
    expect(namesHost(read('members/a/peer.crt'), '10.9.9.9')).toBe(true)
    expect(read('members/b/server.crt').serialNumber).toBe(after[1]?.serialNumber)
  })

  test("shortens certificates to the CA's validity, and says so", async () => {
    const { create, read } = certificateFolder()

    const { stdout } = await create(...members, '--authority-days', '30')

    expect(stdout).toContain('when the CA expires')
    expect(read('members/a/peer.crt').validTo).toBe(read('ca.crt').validTo)
  })

  const invalidArguments: [string, string[], RegExp][] = [
    ['no member', [], /--members is missing/],
    ['a host that is a URL', ['--members', 'a=https://10.0.0.1:2380'], /without scheme and port/],
    ['a host that is no address', ['--members', 'a=10.0.0.256'], /expected a host name or IP address/],
    ['no name', ['--members', '10.0.0.1'], /expected name=host/],
    ['a name that is a path', ['--members', '../a=10.0.0.1'], /--members: "\.\.\/a"/],
    ['nothing to renew', ['--renew'], /has no CA \(ca.crt\)/],
  ]
  test.each(invalidArguments)('%s is refused', async (_, args, message) => {
    const { stderr, code } = await certificateFolder().create(...args)
    expect(stderr).toMatch(message)
    expect(code).not.toBe(0)
  })

  test('a CA with a missing or wrong key, or from another tool, signs nothing', async () => {
    const { create, path } = certificateFolder()
    await create(...members)

    renameSync(`${path}/ca.key`, `${path}/elsewhere`)
    expect((await create('--client', 'app')).stderr).toContain('is needed there to create certificates')

    const other = new TestAuthority()
    writePair(path, 'ca', other.issue())
    expect((await create('--client', 'app')).stderr).toContain('is not a CA certificate')
    writeFileSync(`${path}/ca.crt`, other.pem)
    expect((await create('--client', 'app')).stderr).toContain('is not the key of')
  })
})

test('certificates show prints subject and validity, and fails for an invalid certificate', async () => {
  const { create, path } = certificateFolder()
  await create(...members)

  const files = [`${path}/ca.crt`, `${path}/members/b/peer.crt`]
  const { code, stdout } = await runHere(['certificates', 'show', ...files])
  expect(code).toBe(0)
  // The last column has the whole days that are left of a year.
  expect(stdout).toMatch(/members\/b\/peer.crt +peer +b +Synod authority .*member b, b.example, fd00::2 .* 364$/m)

  // Valid from three days ago until one day ago. `daysLeft` is rounded down, so slightly less than -1 becomes -2.
  const expired = writePair(path, 'old', new TestAuthority().issue({ from: -3, to: -1 }))
  const json = await runHere(['certificates', 'show', '--json', expired.cert])
  expect(json.code).toBe(1)
  expect(JSON.parse(json.stdout)).toMatchObject({
    certificates: [{ valid: false, daysLeft: expect.closeTo(-2, 0) as number }],
  })

  expect((await runHere(['certificates', 'show', expired.key])).stderr).toContain('contains no certificate in PEM')
  expect((await runHere(['certificates', 'show', path])).stderr).toContain('is a directory')

  writeFileSync(`${path}/nameless.crt`, withoutSubject)
  const nameless = await runHere(['certificates', 'show', `${path}/nameless.crt`])
  expect(nameless.stdout).toMatch(/nameless.crt +client +- +- +- /)
})

test('any member name can be read back from its certificate, and a host name is never taken for one', () => {
  const authority = new TestAuthority()
  const names = fc
    .string({ unit: 'grapheme', minLength: 1, maxLength: 200 })
    .filter((name) => /^[^\s=,/\\]{1,200}$/.test(name))
  fc.assert(
    fc.property(names, (name) => {
      const { x509 } = authority.parsed({ name, members: [name], hosts: ['synod.member.a', 'member'] })
      expect(memberNamesIn(x509)).toEqual([name])
    }),
    { numRuns: 30, examples: [['n'.repeat(200)]] },
  )

  // Host names that imitate a member's URI must not be read as one.
  const { x509 } = authority.parsed({ hosts: ['URI:synod:member:a', 'a, URI:synod:member:b'] })
  expect(memberNamesIn(x509)).toEqual([])
  expect(memberUri("it's")).toBe('synod:member:it%27s')
})

test('a certificate names each kind of address, and passes a handshake', async () => {
  const authority = new TestAuthority()
  const addresses = ['127.0.0.1', '::1', '::ffff:10.1.2.3', 'fd00::a:0:1', 'kv.example']
  const { certificate, key } = authority.issue({ hosts: addresses })
  const x509 = new X509Certificate(certificate)
  expect(addresses.filter((host) => !namesHost(x509, host))).toEqual([])

  const server = createServer({ cert: certificate, key })
  onTestFinished(() => void server.close())
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  const address = server.address()
  const socket = connect({ host: '127.0.0.1', port: Object(address).port as number, ca: authority.pem })
  await new Promise<void>((resolve, reject) => {
    socket.on('secureConnect', resolve)
    socket.on('error', reject)
  })

  expect(socket.authorized).toBe(true)
  socket.destroy()
})
