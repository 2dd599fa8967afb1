import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { identify } from '../base/identity.ts'
import { readSigningKey } from '../tls/certificates/signing-keys.ts'
import { keysOf } from '../member/member-keys.ts'
import { resolveSigners, signersIn } from './signers.ts'

// Goal: PBFT's key files are read in the forms in which people save them, and mistakes are reported. Method: the keys
// of four members. A signers file lists each member's name and public key.

const directory = mkdtempSync(join(tmpdir(), 'synod-signers-'))
const names = ['m1', 'm2', 'm3', 'm4']
const pairs = new Map(names.map((name) => [name, generateKeyPairSync('ed25519')]))
/** The lines of a valid signers file. */
const lines = names.map(
  (name) => `${name} ${pairs.get(name)?.publicKey.export({ type: 'spki', format: 'der' }).toString('base64')}`,
)
/** `identify` derives IDs from the members' addresses. `cluster.text` is the cluster's ID, and `node` a member's. */
const cluster = identify(
  names.map((name, i) => ({ name, peerUrl: `http://127.0.0.1:${2380 + i}` })),
  'token',
)

function idOf(name: string): string {
  return cluster.members.find((member) => member.name === name)?.node ?? expect.unreachable()
}

/** Writes a file, and returns its path. */
function file(name: string, text: string): string {
  const path = join(directory, name)
  writeFileSync(path, text)
  return path
}

function keyFileOf(name: string): string {
  return file(`${name}.key`, String(pairs.get(name)?.privateKey.export({ type: 'pkcs8', format: 'pem' })))
}

test.each([
  ['one line each', lines.join('\n')],
  ['Windows, with a byte-order mark', `\uFEFF${lines.join('\r\n')}\r\n`],
  ['tabs, comments and empty lines', `# all of them\n\n${lines.map((line) => line.replace(' ', '\t')).join(' # x\n')}`],
])('a signers file is read in this form: %s', (_, text) => {
  const signersFile = file('signers', text)

  expect([...signersIn(signersFile)].map(([name, key]) => `${name} ${key}`)).toEqual(lines)

  const keys = resolveSigners({ signingKeyFile: keyFileOf('m2'), signersFile }, cluster)
  expect(Object.keys(keys.publicKeys)).toHaveLength(4)
  expect(readSigningKey(keys, idOf('m2')).type).toBe('private')
})

// The settings derive the IDs of the cluster and its members from their addresses, while the data directory has the IDs
// from the first start. The two differ if members have moved to other addresses since.
describe('a member with the settings of m2', () => {
  /**
   * Returns the IDs of the members whose public keys this member uses at startup (`keysOf`). `stored` has the IDs in
   * its data directory. It is an initial member, so it has no `introducers`: the peers through which a member joined.
   */
  function membersWithKeys(stored: { cluster: string; self: string }): string[] {
    const files = { signingKeyFile: keyFileOf('m2'), signersFile: file('moved', lines.join('\n')) }
    const self = cluster.members.find(({ name }) => name === 'm2') ?? expect.unreachable()
    const { publicKeys } = keysOf(resolveSigners(files, cluster), { cluster, self }, { ...stored, introducers: {} })
    return Object.keys(publicKeys)
  }

  test('uses all configured keys if no member has moved', () => {
    expect(membersWithKeys({ cluster: cluster.text, self: idOf('m2') })).toHaveLength(4)
  })

  test("refuses m1's data directory if no member has moved", () => {
    expect(() => membersWithKeys({ cluster: cluster.text, self: idOf('m1') })).toThrow(/is not the key that/)
  })

  test('uses only its own key after a move, because the configured IDs may belong to other members', () => {
    // m2 first started at the address that m1 has now. So its real ID is the one that the settings give to m1.
    const realId = idOf('m1')
    const clusterIdBeforeMove = '0123456789abcdef'

    expect(membersWithKeys({ cluster: clusterIdBeforeMove, self: realId })).toEqual([realId])
  })
})

test('mistakes in a signers file are reported with their line', () => {
  const read = (text: string): unknown => signersIn(file('bad', text))

  expect(() => signersIn(join(directory, 'none'))).toThrow(/^--signers-file .*none cannot be read/)
  expect(() => read('m1')).toThrow(/line 1: expected a member's name and its public key/)
  expect(() => read(`${lines[0]}\n${lines[0]}`)).toThrow(/line 2: m1 appears twice/)
  expect(() => read(`${lines[0]}\n${lines[0]?.replace('m1', 'm2')}`)).toThrow(/line 2: m2 has the same key as m1/)
  expect(() => read('m1 bm8ga2V5')).toThrow(/line 1: expected a public key in base64/)
})

describe('a key is reported', () => {
  const signersFile = file('good', lines.join('\n'))

  test('if it belongs to another member', () => {
    const signing = resolveSigners({ signingKeyFile: keyFileOf('m1'), signersFile }, cluster)
    expect(() => readSigningKey(signing, idOf('m2'))).toThrow(/is not the key that .* names/)
  })

  test('if its file has something else', () => {
    const signing = resolveSigners({ signingKeyFile: signersFile, signersFile }, cluster)
    expect(() => readSigningKey(signing, idOf('m1'))).toThrow(/no private key in PEM/)
  })

  test('if its flag is missing', () => {
    expect(() => resolveSigners({ signersFile }, cluster)).toThrow(/needs --signing-key-file and --signers-file/)
  })

  test('if the signers file lacks it', () => {
    const withoutM4 = file('three', lines.slice(0, 3).join('\n'))
    const files = { signingKeyFile: keyFileOf('m1'), signersFile: withoutM4 }
    expect(() => resolveSigners(files, cluster)).toThrow(/has no key for member m4/)
  })
})

test('different keys give a different cluster ID', () => {
  const members = cluster.members.map(({ name, peerUrl }) => ({ name, peerUrl }))
  // The arguments after the members are the cluster's token, its engine, and the public keys by member name.
  const clusterIdWith = (key: string): string => identify(members, 't', 'pbft', new Map([['m1', key]])).text

  expect(clusterIdWith('x')).not.toBe(clusterIdWith('y'))
})
