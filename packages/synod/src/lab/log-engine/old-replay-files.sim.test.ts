import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { readArtefact, simulate, writeArtefact } from '../../simulator/index.ts'
import { ownSubjects } from '../index.ts'

// Earlier releases wrote these files. Never regenerate them: turn new behavior off in old-replay-files.ts instead.
const folder = new URL('testdata/', import.meta.url)

test.each(readdirSync(folder))('%s replays with the recorded events, also after it is saved again', (name) => {
  const read = readArtefact(readFileSync(new URL(name, folder), 'utf8'))
  const { plan, trace } = readArtefact(writeArtefact(read))
  const entry = ownSubjects.find(({ subject }) => subject.name === plan.protocol)
  const outcome = simulate(present(entry, 'the protocol is registered').subject, plan)
  expect([outcome.violation, outcome.trace.hash]).toEqual([undefined, trace])
})
