import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../core/index.ts'
import { encodeValue } from '../machine/index.ts'
import { writeContact } from '../member/index.ts'
import { maySwitch, versionsFeature, markCommand } from './features.ts'

const supporting = (...versions: number[]): string =>
  writeContact({ disk: '5f', features: [versionsFeature(versions)] })
const [old, upgraded] = [supporting(0), supporting(0, 1)]
const lastRelease = writeContact({ disk: '5f', features: ['notes'] })

function cluster(c: string, learner?: string, b = upgraded): Membership {
  const contacts = { a: upgraded, b, c, ...(learner !== undefined && { d: learner }) }
  return { ...simpleMembership(['a', 'b', 'c']), contacts, learners: learner === undefined ? [] : ['d'] }
}

test.each<[string, Membership, boolean]>([
  ['all voters support it', cluster(upgraded), true],
  ['a voter has old code', cluster(old), false],
  ['a voter supports only later versions', cluster(supporting(10, 11)), false],
  ['an outgoing voter has old code', { ...cluster(old), voters: ['a', 'b'], outgoing: ['a', 'b', 'c'] }, false],
  ['a voter runs the last release', cluster(lastRelease), false],
  ['a learner has old code', cluster(upgraded, old), true],
  ['a learner runs the last release', cluster(upgraded, lastRelease), false],
  ['a voter has published nothing', cluster(''), true],
  ['most voters have published nothing', cluster('', undefined, ''), false],
])('whether the cluster may switch to a version if %s', (_, membership, expected) => {
  expect(maySwitch(membership, 1)).toBe(expected)
})

test('commands are strict, and may be rich, only while no member is known to run an earlier release', () => {
  const contact = (...features: string[]): string => JSON.stringify({ v: 1, disk: '5f', features })
  let membership = { ...simpleMembership(['a', 'b', 'c']), contacts: { a: contact('strict'), b: contact() } }
  const mark = (text: string, version = 0): string => markCommand(text, membership, version)
  const rich = encodeValue(1n, 'command')
  expect(mark('{"add":1}')).toBe('{"add":1}')
  expect(() => mark(rich)).toThrow('which member b cannot read')
  expect(mark(rich, 1)).toBe(rich)

  membership = { ...membership, contacts: { ...membership.contacts, b: contact('strict') } }
  expect([mark('{"add":1}'), mark(rich)]).toEqual([' {"add":1}', rich])
})

test('a command is marked while the members’ libraries behave differently', () => {
  const using = (library: string): string => writeContact({ disk: '5f', features: ['strict', `library:${library}`] })
  const mark = (b: string): string =>
    markCommand('1', simpleMembership(['a', 'b'], { a: using('1 (x)'), b: using(b) }), 0)
  expect([mark('2 (x)'), mark('2 (y)')]).toEqual([' 1', ' 1\t'])
})
