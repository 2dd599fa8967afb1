import { expect, test } from 'vitest'
import { simpleMembership, type Introduction } from '../core/index.ts'
import { writeContact } from '../member/index.ts'
import { memberAt, reportOf } from './seeds.ts'

// A joining member asks its seeds (running members) for their cluster and its membership. These tests check which
// response it believes, for example after a recovery has created a new cluster beside survivors of the old one.

test('a joining member finds itself even if a Byzantine member has published its address', () => {
  const peerUrl = 'http://127.0.0.1:7005'
  // The joining member is e. The Byzantine member a has published the same contact.
  const contact = writeContact({ peerUrls: [peerUrl] })
  const membership = simpleMembership(['a', 'e'], { a: contact, e: contact })

  expect(memberAt(membership, { peerUrl, isSelf: (id) => id === 'e' })).toBe('e')
})

const urlOf = (id: string): string => `http://${id}:2380`

/**
 * A seed's response. `decided` is its commit index. Each letter of `voters` is a member, and so is each of `learners`.
 * A learner has been added, and the cluster is waiting for it to start.
 */
function response(cluster: string, { decided = 0, voters = '', learners = '' }): Introduction {
  const contacts = (voters + learners).split('').map((id) => [id, writeContact({ peerUrls: [urlOf(id)] })] as const)
  const membership = {
    ...simpleMembership(voters.split('')),
    learners: learners.split(''),
    contacts: Object.fromEntries(contacts),
  }
  return { cluster, protocol: 'raft', decided, membership }
}

/**
 * What member c concludes from the responses of a and b, in that order. In the result, `newest` is the response that it
 * believes, and `self` is its own ID in that cluster, if it has one.
 */
function conclude(...responses: Introduction[]): ReturnType<typeof reportOf> {
  const seeds = ['a', 'b'].map(urlOf)
  return reportOf(responses, { engine: 'raft', peerUrl: urlOf('c'), seeds, tls: undefined, isSelf: () => false })
}

// In the next two tests, a new cluster was recovered from a's data. Member b survives with the old cluster's ID, and a
// much higher commit index. If b lists a as a voter, its cluster is outdated, because a now responds for another one.
test.each([
  { why: 'it lists a and c as voters', voters: 'abc', learners: '' },
  { why: 'it lists a as a voter', voters: 'ab', learners: '' },
  { why: 'it lists a as a voter, although it is waiting for c', voters: 'ab', learners: 'c' },
  { why: 'it does not list a, but only the new cluster is waiting for c', voters: 'bc', learners: '' },
])('a joining member does not believe a survivor of the old cluster: $why', ({ voters, learners }) => {
  const recovered = response('new', { decided: 3, voters: 'a', learners: 'c' })
  const survivor = response('old', { decided: 900, voters, learners })

  expect(conclude(recovered, survivor)).toMatchObject({ newest: { cluster: 'new' }, self: 'c' })
})

test('a joining member does not believe a survivor of the old cluster, even if only that cluster has added it', () => {
  const notAdded = conclude(
    response('new', { decided: 3, voters: 'a' }),
    response('old', { decided: 900, voters: 'ab', learners: 'c' }),
  )
  expect(notAdded).toMatchObject({ newest: { cluster: 'new' }, self: undefined })
})

test('a joining member takes the newest response of one cluster', () => {
  const report = conclude(
    response('one', { decided: 4, voters: 'ab', learners: 'c' }),
    response('one', { decided: 3, voters: 'ab' }),
  )

  expect(report.self).toBe('c')
})

test('a joining member does not guess between two clusters that both expect it', () => {
  const report = conclude(
    response('one', { decided: 3, voters: 'a', learners: 'c' }),
    response('two', { decided: 4, voters: 'b', learners: 'c' }),
  )

  expect(report).toMatchObject({
    newest: undefined,
    conflict: ['http://a:2380: cluster one', 'http://b:2380: cluster two'],
  })
})
