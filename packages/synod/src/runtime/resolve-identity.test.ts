import { expect, test } from 'vitest'
import { simpleMembership, type Introduction } from '../core/index.ts'
import { writeContact } from '../member/index.ts'
import { memberAt, reportOf } from './resolve-identity.ts'

test('a joining member finds itself even if a Byzantine member has published its address', () => {
  const peerUrl = 'http://127.0.0.1:7005'
  const contact = writeContact({ peerUrls: [peerUrl] })
  const membership = simpleMembership(['a', 'e'], { a: contact, e: contact })
  expect(memberAt(membership, { peerUrl, isSelf: (id) => id === 'e' })).toBe('e')
})

const urlOf = (id: string): string => `http://${id}:2380`

/** Each letter of `voters` and `learners` is a member. */
function said(cluster: string, decided: number, voters: string, learners = ''): Introduction {
  const contacts = (voters + learners).split('').map((id) => [id, writeContact({ peerUrls: [urlOf(id)] })] as const)
  const membership = {
    ...simpleMembership(voters.split('')),
    learners: learners.split(''),
    contacts: Object.fromEntries(contacts),
  }
  return { cluster, protocol: 'raft', decided, membership }
}

/** What member c concludes from the responses of a and b. */
function concluded(...responses: Introduction[]): ReturnType<typeof reportOf> {
  const seeds = ['a', 'b'].map(urlOf)
  return reportOf(responses, { engine: 'raft', peerUrl: urlOf('c'), seeds, tls: undefined, isSelf: () => false })
}

test('a joining member does not believe a survivor of the old cluster', () => {
  for (const old of [
    said('old', 900, 'abc'),
    said('old', 900, 'ab'),
    said('old', 900, 'ab', 'c'),
    said('old', 900, 'bc'),
  ])
    expect(concluded(said('new', 3, 'a', 'c'), old)).toMatchObject({ newest: { cluster: 'new' }, self: 'c' })
  const notAdded = concluded(said('new', 3, 'a'), said('old', 900, 'ab', 'c'))
  expect(notAdded).toMatchObject({ newest: { cluster: 'new' }, self: undefined })
})

test('a joining member takes the newest response of one cluster, and does not guess between two', () => {
  expect(concluded(said('one', 4, 'ab', 'c'), said('one', 3, 'ab')).self).toBe('c')
  expect(concluded(said('one', 3, 'a', 'c'), said('two', 4, 'b', 'c'))).toMatchObject({
    newest: undefined,
    conflict: ['http://a:2380: cluster one', 'http://b:2380: cluster two'],
  })
})
