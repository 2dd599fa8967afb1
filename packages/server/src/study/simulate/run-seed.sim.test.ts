import { readArtefact, writeArtefact, type Subject } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { mistakes, paxosThat } from '../../../test/fixtures/study/mistaken-paxos.ts'
import { checkPlan } from './files/plan-shape.ts'
import { userProtocolOf, type Protocol } from './protocols.ts'
import { runSeed } from './run-seed.ts'
import { usualSeeds } from './seed-range.ts'
import type { Result } from './tasks.ts'

const options = { withTimeline: false, beat: () => undefined }

function protocolFor(subject: object): Protocol {
  return userProtocolOf(subject as Subject, 'paxos.ts')
}

/** Runs the seeds that `synod simulate FILE` runs by default. */
function firstFailure(protocol: Protocol): Result | undefined {
  for (let seed = 1; seed <= usualSeeds; seed++) {
    const result = runSeed(protocol, seed, {}, options)
    if (result.violation !== undefined) return result
  }
  return undefined
}

test.each(mistakes)('the default seeds find a Paxos that %s, and its replay file repeats the run', (mistake) => {
  const protocol = protocolFor(paxosThat(mistake))

  const failure = firstFailure(protocol)

  expect(failure?.violation?.invariant).toMatch(/^(agreement|integrity)$/)
  if (failure === undefined) return

  const { plan } = readArtefact(writeArtefact(failure))
  checkPlan('plan', plan, protocol)
  expect(protocol.run(plan).trace.hash).toBe(failure.trace)
})

test('a correct Paxos passes the default seeds', () => {
  expect(firstFailure(protocolFor(paxosThat(undefined)))).toBeUndefined()
})

test('a seed has short runs, unless there is a scenario', () => {
  const protocol = protocolFor(paxosThat(undefined))

  expect(runSeed(protocol, 1, {}, options).shortRuns).toBeGreaterThan(0)
  expect(runSeed(protocol, 1, { nodes: 5 }, options).shortRuns).toBeUndefined()
})
