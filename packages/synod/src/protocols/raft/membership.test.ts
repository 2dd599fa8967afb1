import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { membersOf, simpleMembership, type Membership, type MembershipStep, type NodeId } from '../../core/index.ts'
import { enterJoint, isImpossible, leaveJoint, simpleChange, type NextMembership } from './membership.ts'
import { playBlocks } from '../../../test/fixtures/scripts/play-script.ts'
import { expectRecorded } from '../../../test/fixtures/scripts/test-scripts.ts'

// Memberships change by the rules of Ongaro §4.1 and §4.3. The scripts in testdata/membership list changes with their
// recorded results. They cover the 58 cases of etcd's confchange tests, and more about learners.
//
// A _simple_ change alters at most one voter. A _joint_ change may alter more: the cluster enters a joint membership,
// which needs majorities of both the new `voters` and the `outgoing` ones, and later leaves it.
//
// `expectRecorded` plays a script, and compares the results with those in the file. Here is the second change of a
// script, which adds b and c to the voter a. The first line of its result is the new membership. The line `followed`
// lists each member, with the number of the change that added it.
//
//   joint auto b=voter c=voter
//   ----
//   voters a b c; outgoing a; leaves by itself
//   followed: a since 1, b since 2, c since 2

const folder = new URL('testdata/membership/', import.meta.url)
const etcdCounterparts = [
  'contacts.txt',
  'joint-guarded.txt',
  'joint-left-by-itself.txt',
  'joint-staged-learner.txt',
  'joint-steps-repeated.txt',
  'nobody.txt',
  'simple-guarded.txt',
  'simple-steps-repeated.txt',
  'simple-up-and-down.txt',
]

/**
 * Parses a step such as `a=voter` or `a=joining@contact`: a member, what it becomes, and optionally its address.
 * `joining` is a learner that is to become a voter, and `same` changes only the address.
 */
function stepOf(word: string): MembershipStep {
  const found = /^(?<id>[a-z])=(?<become>voter|learner|joining|gone|same)(@(?<contact>\w+))?$/.exec(word)?.groups
  const { id = '', become = '', contact } = found ?? {}
  const withContact = contact === undefined ? {} : { contact }

  switch (become) {
    case 'voter':
    case 'learner':
      return { id, become, ...withContact }
    case 'joining':
      return { id, become: 'learner', joining: true, ...withContact }
    case 'gone':
      return { id, become }
    case 'same':
      return { id, become, contact: contact ?? '' }
    default:
      throw new Error(`no step: ${word}`)
  }
}

/**
 * Performs one line of a script: `simple STEPS`, `leave`, or a joint change with its steps. If those follow the word
 * `auto`, the leader would end the joint phase by itself.
 */
function perform(membership: Membership, verb: string, words: readonly string[]): NextMembership {
  if (verb === 'leave') return leaveJoint(membership)
  if (verb === 'simple') return simpleChange(membership, words.map(stepOf))
  const autoLeave = words[0] === 'auto'
  return enterJoint(membership, autoLeave, words.slice(autoLeave ? 1 : 0).map(stepOf))
}

/** Returns the two lines of a result, as in the example at the top. */
function describeMembership(membership: Membership, since: ReadonlyMap<NodeId, number>): string {
  const { voters, outgoing, learners, learnersNext, joining, autoLeave, contacts } = membership
  const lists = { voters, outgoing, learners, 'learners next': learnersNext, joining }
  const parts = Object.entries(lists).flatMap(([name, ids]) => (ids.length === 0 ? [] : [`${name} ${ids.join(' ')}`]))
  if (autoLeave) parts.push('leaves by itself')

  const followed = membersOf(membership).map((id) => {
    const address = contacts[id] === undefined ? '' : ` at ${contacts[id]}`
    return `${id} since ${since.get(id)}${address}`
  })
  return `${parts.join('; ')}\nfollowed: ${followed.join(', ')}`
}

/** Plays a script, and returns it with each change's result. `since` has the change in which each member was added. */
function play(text: string): string {
  let membership = simpleMembership([])
  const since = new Map<NodeId, number>()
  let changeNumber = 0

  return playBlocks(text, (verb, words) => {
    const next = perform(membership, verb, words)
    changeNumber++
    if (isImpossible(next)) return [`impossible: ${next.message}`]

    membership = next
    for (const id of since.keys()) if (!membersOf(next).includes(id)) since.delete(id)
    for (const id of membersOf(next)) if (!since.has(id)) since.set(id, changeNumber)
    return [describeMembership(next, since)]
  })
}

const files = readdirSync(folder)

describe('each scripted change has its recorded result', () => {
  test.each(files)('%s', (name) => expectRecorded(folder, name, play))

  test("etcd's 58 cases have their counterparts", () => {
    // In a script, a line of dashes separates each change from its result.
    const cases = (name: string): number => readFileSync(new URL(name, folder), 'utf8').split('\n----\n').length - 1
    expect(etcdCounterparts.map(cases).reduce((sum, count) => sum + count)).toBe(58)
    expect(files).toEqual(expect.arrayContaining(etcdCounterparts))
  })
})
