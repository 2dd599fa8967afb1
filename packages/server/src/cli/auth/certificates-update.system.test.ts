import { describe, expect, test } from 'vitest'
import { namesHost } from 'synod/internal/runtime'
import { certificateFolder } from '../../../test/fixtures/auth/certificate-folder.ts'

// Goal: a later run of `certificates create` adds or renews certificates with the same CA.
//
// `certificateFolder` gives an empty directory. Its `create` runs the command there, and `read` parses a certificate.

// Member a has one address. Member b has a host name and an IPv6 address.
const members = ['--members', 'a=10.0.0.1,b=b.example,b=fd00::2']

describe('certificates create, with an existing CA,', () => {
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
    const serialOfB = read('members/b/server.crt').serialNumber
    await create('--renew', '--members', 'a=10.9.9.9')
    expect(namesHost(read('members/a/peer.crt'), '10.9.9.9')).toBe(true)
    expect(read('members/b/server.crt').serialNumber).toBe(serialOfB)
  })
})
