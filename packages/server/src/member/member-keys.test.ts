import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { expect, test } from 'vitest'
import { mergeContact, writeContact } from 'synod/internal/member'
import { identify, memberWithKey } from '../base/identity.ts'
import { signerText } from '../config/signers.ts'
import { keysOfIntroducers, wrongKey } from './member-keys.ts'
import { discoveryOf, initialMemberIdentity } from './member-identity.ts'

// Goal: members of a PBFT cluster are recognized by their keys, not by their addresses, which a Byzantine member
// ("liar") can falsify. Method: members a and liar form the cluster, and later settings also list a member named new.
// Nothing is started.

const url = (name: string): string => `http://${name}.test:2380`
const keys = new Map(['a', 'liar', 'new'].map((name) => [name, generateKeyPairSync('ed25519').publicKey]))
const keyOf = (name: string): KeyObject => keys.get(name) as KeyObject

const initialMembers = ['a', 'liar']
const withNewMember = ['a', 'liar', 'new']

/**
 * The settings of the member `name`, whose `--initial-cluster` lists `names`. `identify` derives each member's ID, the
 * field `node`, from its URL and the cluster's `token`.
 */
function settingsOf(name: string, names: readonly string[], token = 'first') {
  const cluster = identify(
    names.map((memberName) => ({ name: memberName, peerUrl: url(memberName) })),
    token,
  )
  const publicKeys = Object.fromEntries(cluster.members.map((member) => [member.node, keyOf(member.name)]))
  const self = cluster.members.find((member) => member.name === name)
  if (self === undefined) throw new Error(`${name} is not one of the members`)
  return { cluster, self, signing: { publicKeys } }
}

test('a joining member identifies an initial member by its original key, whatever address it publishes', () => {
  const liar = settingsOf('liar', initialMembers)
  // A "contact" is the metadata that the membership stores for a member: its addresses and its original key.
  const { contacts } = initialMemberIdentity(liar).membership
  const id = liar.self.node

  // The joining member is given the contacts as `introducers`. In them, the liar has published a's address as its own.
  const introducers = { ...contacts, [id]: mergeContact(contacts[id], writeContact({ peerUrls: [url('a')] })) }
  // With another token, the joining member's settings give other IDs, so it cannot look the liar's key up by ID.
  const { cluster, signing } = settingsOf('new', withNewMember, 'another token')

  const found = keysOfIntroducers(introducers, cluster.members, signing.publicKeys)

  expect(found[id]?.equals(keyOf('liar'))).toBe(true)
})

test('a joining member recognizes its own ID by its key', () => {
  const noTls = undefined
  // `discovery` is how a joining member finds its cluster, and its own entry there. The ID of an added PBFT member is
  // derived from the text of its public key.
  const discovery = discoveryOf({ ...settingsOf('new', withNewMember), engine: 'pbft' }, noTls)
  const idOf = (name: string): string => memberWithKey(signerText(keyOf(name)))

  expect(discovery.isSelf(idOf('liar'))).toBe(false)
  expect(discovery.isSelf(idOf('new'))).toBe(true)
})

test('a moved member refuses the directory of a member with another key', () => {
  // The data directory belongs to member a. A member has "moved" if its settings list other members or addresses than
  // at its first start. The settings below do, because they add a third member.
  const identityOfA = initialMemberIdentity(settingsOf('a', initialMembers))
  /** The error, if any, when a member with the key of `name` starts on that directory. */
  const errorWithKeyOf = (name: string): string | undefined => {
    const moved = settingsOf(name, withNewMember)
    // The paths are placeholders: no file is read.
    const signing = { ...moved.signing, keyFile: 'key', signersFile: 'signers' }
    return wrongKey({ ...moved, signing, directory: 'data' }, identityOfA, identityOfA.membership)?.message
  }

  expect(errorWithKeyOf('a')).toBeUndefined()
  expect(errorWithKeyOf('liar')).toMatch(/is not the key of the member/)
})
