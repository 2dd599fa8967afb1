import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { introductions } from '../simulate/introductions.ts'
import { findLesson, type ListedLesson } from './find-lesson.ts'

// `synod play NAME` opens the lesson of that name, or else the first lesson of the chapter or protocol of that name.
// These tests use the playground's real lessons.

const folder = join(import.meta.dirname, '../../../../web/scenarios')

const lessons = readdirSync(folder).map((file): ListedLesson => {
  const { listing, plan } = JSON.parse(readFileSync(join(folder, file), 'utf8'))
  return {
    name: basename(file, '.json'),
    chapter: listing.chapter,
    position: listing.position,
    protocol: plan?.protocol,
  }
})

// A lesson, three chapters and two protocols.
test.each([
  ['figure-8', 'figure-8'],
  ['raft', 'a-leader-is-lost'],
  ['paxos', 'one-proposer'],
  ['blockchains', 'proof-of-work'],
  ['multi-paxos', 'one-phase-for-all'],
  ['dolev-strong', 'two-signed-values'],
])('synod play %s opens %s', (name, lesson) => {
  expect(findLesson(name, lessons)).toBe(lesson)
})

test('every lesson that synod simulate suggests exists', () => {
  for (const { lesson } of introductions.values()) expect(() => findLesson(lesson, lessons)).not.toThrow()
})

test('an unknown name gets the closest one, or the list of chapters', () => {
  expect(() => findLesson('rafft', lessons)).toThrow('did you mean raft?')
  expect(() => findLesson('viewstamped', lessons)).toThrow(/name a chapter: .*paxos, pbft/)
})
