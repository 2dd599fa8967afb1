import { expect, test } from 'vitest'
import { countedMutants, judgeFolder, judgeShares, mutantsOfFolder, sampleOf } from './campaign-share.ts'

const searchesOf = (campaign: string, count: number) => Array.from({ length: count }, () => ({ campaign }))

test('a mutant counts unless it is marked as affecting neither safety nor progress', () => {
  const names = countedMutants('raft').map(({ name }) => name)

  expect(names).toContain('a2-vote-not-persisted')
  expect(names).not.toContain('no-early-retry')
})

test('one engine below its floor fails the measure, however well the others do', () => {
  const searches = [...searchesOf('raft', 10), ...searchesOf('pbft', 10)]
  const found = [...searchesOf('raft', 10), ...searchesOf('pbft', 5)]

  const { lines, isEnough } = judgeShares(searches, found)

  expect(lines).toEqual([
    'raft: 10 of 10 found (100 %)',
    expect.stringMatching(/^pbft: 5 of 10 found \(50 %\), which is below/),
  ])
  expect(isEnough).toBe(false)
})

test('the measure passes although some mutants survive', () => {
  expect(judgeShares(searchesOf('raft', 20), searchesOf('raft', 19)).isEnough).toBe(true)
})

test("a folder's mutant is left out if it only stops progress", () => {
  const names = mutantsOfFolder('libsql/transactions').counted.map(({ name }) => name)

  expect(names).toContain('lost-write-is-rejected')
  expect(names).not.toContain('lock-never-passed-on')
})

test('the seed alone determines a sample', () => {
  const { counted } = mutantsOfFolder('libsql/transactions')

  const sample = sampleOf(counted, 5, 1)

  expect(sample).toHaveLength(5)
  expect(sampleOf(counted.toReversed(), 5, 1)).toEqual(sample)
  expect(sampleOf(counted, 5, 2)).not.toEqual(sample)
})

test('a folder needs four finds in five', () => {
  expect(judgeFolder('libsql/hrana', 16, 20).isEnough).toBe(true)
  expect(judgeFolder('libsql/hrana', 15, 20).isEnough).toBe(false)
})
