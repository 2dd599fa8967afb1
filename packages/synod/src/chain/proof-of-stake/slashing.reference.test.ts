import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { judgeVote } from './signing-guard.ts'
import { evidenceAgainst, type CastVote, type Span } from './slashing.ts'

// A validator is slashed (loses stake) if it signs two conflicting votes. These tests run the test cases of Lighthouse,
// an Ethereum client: 12 for detecting such votes, and 22 for the guard that keeps a validator from signing them.
//
// A vote leads from the epoch `source` to the epoch `target`, and is for the block `root`.

/** Where the test setup has put Lighthouse's cases, as JSON files. */
const folder = join(inject('published')['slashing'] ?? '', 'slashing')

function read(name: string): unknown {
  return JSON.parse(readFileSync(join(folder, name), 'utf8'))
}

interface EvidenceCase {
  readonly name: string
  readonly votes: readonly {
    readonly validators: number[]
    readonly source: number
    readonly target: number
    readonly root: number
  }[]
  /** The expected pairs of conflicting votes, by their positions in `votes`. */
  readonly evidence: readonly (readonly [number, number])[]
  readonly slashed: readonly number[]
}

test.each(read('evidence.json') as EvidenceCase[])('$name', ({ votes, evidence, slashed }) => {
  const cast = votes.map((vote): CastVote => ({
    ...vote,
    root: String(vote.root),
    validators: vote.validators.map(String),
  }))

  const found = cast.flatMap((vote, i) => evidenceAgainst(vote, cast.slice(0, i)))

  const conflictingPairs = found.map((piece) => piece.votes.map((vote) => cast.indexOf(vote)))
  const offenders = new Set(found.flatMap(({ validators }) => validators))
  expect(conflictingPairs).toEqual(evidence)
  expect([...offenders].map(Number)).toEqual(slashed)
})

interface GuardCase {
  readonly name: string
  /** The registered validators. Default: all. */
  readonly validators?: readonly number[]
  readonly votes: readonly {
    readonly validator: number
    readonly source: number
    readonly target: number
    /** Stands for the block that the vote is for. */
    readonly data: number
    readonly expect: string
  }[]
}

test.each(read('signing-guard.json') as GuardCase[])('$name', ({ votes, validators }) => {
  const signed = new Map<number, Span[]>()
  for (const { validator, source, target, data, expect: expected } of votes) {
    const history = signed.get(validator) ?? []
    signed.set(validator, history)
    const vote = { source, target, root: String(data) }

    // Checking that the validator is registered is the caller's job.
    const isRegistered = validators?.includes(validator) ?? true
    const verdict = isRegistered ? judgeVote(vote, history) : 'unregistered'

    // Lighthouse writes its verdicts in camel case.
    const inCamelCase = verdict.replaceAll(/-(\w)/g, (_, letter: string) => letter.toUpperCase())
    expect(inCamelCase).toBe(expected)
    if (verdict === 'ok') history.push(vote)
  }
})
