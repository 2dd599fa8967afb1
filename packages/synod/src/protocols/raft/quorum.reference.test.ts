import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, inject, test } from 'vitest'
import { committedIndex, voteResult, type Electorate, type VoteResult } from '../../core/index.ts'

// Goal: quorum arithmetic agrees with etcd's, case by case. Method: the data-driven files of etcd's own tests
// (etcd-io/raft, quorum/testdata). A joint configuration has two halves, the new voters and the outgoing ones. Each
// case is also run with the halves exchanged.
const folder = join(inject('published')['quorum'] ?? '', 'etcd-raft/quorum')

interface Case extends Electorate {
  readonly line: string
  readonly verb: string
  readonly values: Readonly<Record<string, string>>
  readonly answer: string
}

/**
 * Parses one of etcd's files. A case is a directive such as `vote cfg=(1,2) cfgj=(3) votes=(y,_,n)`, a line `----`, and
 * output whose last line is the expected answer. `cfgj` is the outgoing half, and `_` stands for no response.
 */
function casesOf(file: string): Case[] {
  const lines = readFileSync(join(folder, file), 'utf8').split('\n')
  const cases: Case[] = []
  for (const [at, line] of lines.entries()) {
    if (line !== '----') continue

    const directive = lines[at - 1] ?? ''
    const end = lines.findIndex((other, i) => i > at && other === '')
    const list = (name: string): string[] => {
      const inside = new RegExp(`${name}=\\(([^)]*)\\)`).exec(directive)?.[1] ?? ''
      return inside === '' ? [] : inside.split(',').map((word) => word.trim())
    }

    const voters = list('cfg')
    const outgoing = list('cfgj')
    const everybody = [...new Set([...voters, ...outgoing])]
    const values: Record<string, string> = {}
    const listed = list(directive.startsWith('vote') ? 'votes' : 'idx')
    for (const [i, voter] of everybody.entries()) {
      const value = listed[i] ?? '_'
      if (value !== '_') values[voter] = value
    }

    cases.push({
      line: directive,
      verb: directive.split(' ')[0] ?? '',
      voters,
      outgoing,
      values,
      answer: lines[(end < 0 ? lines.length : end) - 1]?.replace('<empty majority quorum>', '').trim() ?? '',
    })
  }
  return cases
}

const voteResults: Record<string, VoteResult> = { VoteWon: 'won', VotePending: 'pending', VoteLost: 'lost' }

function ourAnswer({ verb, values }: Case, electorate: Electorate): string {
  if (verb === 'committed') {
    return `${committedIndex(electorate, (voter) => (voter in values ? Number(values[voter]) : undefined))}`
  }

  const votes = Object.fromEntries(Object.entries(values).map(([voter, value]) => [voter, value === 'y']))
  return voteResult(electorate, votes)
}

const files = ['majority_vote.txt', 'majority_commit.txt', 'joint_vote.txt', 'joint_commit.txt']

describe.each(files)('%s', (file) => {
  test.each(casesOf(file).map((etcdCase) => [etcdCase.line, etcdCase] as const))('%s', (_, etcdCase) => {
    const expected = voteResults[etcdCase.answer] ?? etcdCase.answer.replace('∞', 'Infinity')
    const { voters, outgoing } = etcdCase

    expect(ourAnswer(etcdCase, { voters, outgoing })).toBe(expected)

    // The two halves are symmetric.
    expect(ourAnswer(etcdCase, { voters: outgoing, outgoing: voters })).toBe(expected)
  })
})

test('etcd has 127 cases', () => {
  expect(files.flatMap(casesOf)).toHaveLength(127)
})
