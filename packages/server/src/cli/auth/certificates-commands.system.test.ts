import { chmodSync, renameSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { memberNamesIn, namesHost } from 'synod/internal/runtime'
import { certificateFolder } from '../../../test/fixtures/auth/certificate-folder.ts'
import { TestAuthority, writePair } from '../../../test/fixtures/certificates.ts'

// Goal: `certificates create` creates the requested files, keeps keys private, and refuses invalid input. Method: run
// it, and parse the results with Node.js (OpenSSL).
//
// `certificateFolder` gives an empty directory. Its `create` runs the command there, `read` parses a certificate, and
// `mode` returns a file's permissions in octal.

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

    for (const directory of ['', 'members', 'members/a', 'clients/client'])
      expect(mode(directory), directory).toBe('700')
    for (const key of ['ca.key', 'members/a/peer.key', 'members/a/server.key', 'clients/client/client.key'])
      expect(mode(key), key).toBe('600')
    for (const certificate of ['ca.crt', 'members/a/ca.crt', 'members/a/peer.crt'])
      expect(mode(certificate), certificate).toBe('644')

    // An existing directory that others can read causes a warning.
    chmodSync(path, 0o755)
    expect((await create('--client', 'app')).stdout).toContain('chmod 700')
  })
})

describe('the limits of certificates create', () => {
  test("certificates are shortened to the CA's validity, with a notice", async () => {
    const { create, read } = certificateFolder()

    const { stdout } = await create(...members, '--authority-days', '30')

    expect(stdout).toContain('when the CA expires')
    expect(read('members/a/peer.crt').validTo).toBe(read('ca.crt').validTo)
  })

  test.each([
    { what: 'no member', args: [], message: /--members is missing/ },
    {
      what: 'a host that is a URL',
      args: ['--members', 'a=https://10.0.0.1:2380'],
      message: /without scheme and port/,
    },
    { what: 'an invalid address', args: ['--members', 'a=10.0.0.256'], message: /expected a host name or IP address/ },
    { what: 'no name', args: ['--members', '10.0.0.1'], message: /expected name=host/ },
    { what: 'a name that is a path', args: ['--members', '../a=10.0.0.1'], message: /--members: "\.\.\/a"/ },
    { what: 'nothing to renew', args: ['--renew'], message: /has no CA \(ca.crt\)/ },
  ])('$what is refused', async ({ args, message }) => {
    const { stderr, code } = await certificateFolder().create(...args)
    expect(stderr).toMatch(message)
    expect(code).not.toBe(0)
  })

  test('a CA with a missing or wrong key, or from another tool, signs nothing', async () => {
    const { create, path } = certificateFolder()
    await create(...members)

    renameSync(`${path}/ca.key`, `${path}/elsewhere`)
    expect((await create('--client', 'app')).stderr).toContain('is needed there to create certificates')

    // Overwrite ca.crt and ca.key with an ordinary certificate and its key.
    const other = new TestAuthority()
    writePair(path, 'ca', other.issue())
    expect((await create('--client', 'app')).stderr).toContain('is not a CA certificate')

    // Now ca.crt is a CA certificate, but ca.key is still the key of the ordinary one.
    writeFileSync(`${path}/ca.crt`, other.pem)
    expect((await create('--client', 'app')).stderr).toContain('is not the key of')
  })
})
