import { expect, test } from 'vitest'
import { identify, type ClusterIdentity } from './identity.ts'

// `identify(members, token)` derives the cluster's ID, in the field `text`, and each member's ID, in its field `node`.
// The IDs depend only on the members' peer URLs and on the cluster's token.

const members = [
  { name: 'a', peerUrl: 'http://10.0.0.1:2380' },
  { name: 'b', peerUrl: 'http://10.0.0.2:2380' },
  { name: 'c', peerUrl: 'http://10.0.0.3:2380' },
]

test('the IDs do not depend on the order of the list', () => {
  expect(identify(members.toReversed(), 't')).toEqual(identify(members, 't'))
})

test('the IDs are the same in every version, so that a restarted member recognizes its directory', () => {
  const { text, members: named } = identify(members, 'synod-cluster')

  expect({ text, named: named.map(({ name, node }) => `${name} ${node}`) }).toMatchInlineSnapshot(`
      {
        "named": [
          "a bec67753751823ce",
          "c c7d3c0fae3f7f181",
          "b e3d6e2ce33a7d429",
        ],
        "text": "508a67485fc6a275",
      }
    `)
})

/** The cluster's ID and its members' IDs. */
function allIds(cluster: ClusterIdentity): string[] {
  return [cluster.text, ...cluster.members.map(({ node }) => node)]
}

test('another token or address gives different IDs', () => {
  const original = allIds(identify(members, 't'))

  const withOtherToken = allIds(identify(members, 'u'))
  expect(withOtherToken.filter((id) => original.includes(id))).toEqual([])

  const moved = members.map((member) => (member.name === 'a' ? { ...member, peerUrl: 'http://10.0.0.9:2380' } : member))
  const afterMove = allIds(identify(moved, 't'))
  // Only the IDs of the two members that have not moved stay the same.
  expect(afterMove.filter((id) => original.includes(id))).toHaveLength(2)
})

test('a member may be renamed', () => {
  const renamed = members.map((member) => ({ ...member, name: `${member.name}2` }))

  expect(identify(renamed, 't').text).toBe(identify(members, 't').text)
})
