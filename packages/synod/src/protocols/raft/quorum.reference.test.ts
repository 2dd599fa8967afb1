import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, inject, test } from 'vitest'
import { committedIndex, voteResult, type Electorate, type VoteResult } from '../../core/index.ts'

// Goal: quorum arithmetic agrees with etcd's, case by case. Method: the data-driven files of etcd's own tests
// (etcd-io/raft, quorum/testdata). A joint configuration has two halves, the new voters and the outgoing ones. Each
// case is also run with the halves exchanged.
const folder = join(inject('published')['quorum'] ?? '', 'etcd-raft/quorum')

interface Case extends Electorate {
  /** The directive, as it is in the file. */
  readonly line: string
  /** The directive's first word: `vote` or `committed`. */
  readonly verb: string
  /** The vote (`y` or `n`) or the index of each voter that has responded. */
  readonly values: Readonly<Record<string, string>>
  readonly answer: string
}

/** Returns the items of the directive's argument `name=(1,2)`, or none if there is no such argument. */
function listIn(directive: string, name: string): string[] {
  const inside = new RegExp(`${name}=\\(([^)]*)\\)`).exec(directive)?.[1] ?? ''
  return inside === '' ? [] : inside.split(',').map((word) => word.trim())
}

/** Returns the last line of the output that follows the `----` at `separatorAt`. An empty line ends the output. */
function answerAfter(lines: readonly string[], separatorAt: number): string {
  const emptyLineAt = lines.indexOf('', separatorAt)
  const end = emptyLineAt < 0 ? lines.length : emptyLineAt
  const lastLine = lines[end - 1] ?? ''
  // If there are no voters, etcd prints this remark on the line of the answer.
  return lastLine.replace('<empty majority quorum>', '').trim()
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
    const voters = listIn(directive, 'cfg')
    const outgoing = listIn(directive, 'cfgj')

    // The votes or indexes are listed in the order in which the voters first appear.
    const everybody = [...new Set([...voters, ...outgoing])]
    const values: Record<string, string> = {}
    const listed = listIn(directive, directive.startsWith('vote') ? 'votes' : 'idx')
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
      answer: answerAfter(lines, at),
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
