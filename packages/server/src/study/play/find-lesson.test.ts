import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { introductions } from '../simulate/reports/introductions.ts'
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

test.each([
  { kind: 'lesson', name: 'figure-8', lesson: 'figure-8' },
  { kind: 'chapter', name: 'raft', lesson: 'a-leader-is-lost' },
  { kind: 'chapter', name: 'paxos', lesson: 'one-proposer' },
  { kind: 'chapter', name: 'blockchains', lesson: 'proof-of-work' },
  { kind: 'protocol', name: 'multi-paxos', lesson: 'one-phase-for-all' },
  { kind: 'protocol', name: 'dolev-strong', lesson: 'two-signed-values' },
])('the $kind name $name opens $lesson', ({ name, lesson }) => {
  expect(findLesson(name, lessons)).toBe(lesson)
})

test('every lesson that synod simulate suggests exists', () => {
  for (const { lesson } of introductions.values()) expect(() => findLesson(lesson, lessons)).not.toThrow()
})

test('an unknown name gets the closest one, or the list of chapters', () => {
  expect(() => findLesson('rafft', lessons)).toThrow('did you mean raft?')
  expect(() => findLesson('viewstamped', lessons)).toThrow(/name a chapter: .*paxos, pbft/)
})
