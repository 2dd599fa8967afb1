import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { readArtefact, simulate, writeArtefact, type Outcome, type Plan } from '../../simulator/index.ts'
import { ownSubjects } from '../index.ts'
import { settingsOf } from './old-replay-files.ts'

// Goal: replay files from earlier releases still run. A replay file (an "artefact" in the API) stores the plan of a
// simulated run. Method: read each file in testdata, run it, and check that saving it again keeps its plan.
//
// Earlier releases wrote these files, so never regenerate them. Today's members may take another course through them,
// so the runs are not compared with the trace in the file.
const folder = new URL('testdata/', import.meta.url)

/** Simulates a plan with the built-in system under test (the "subject") that it names. */
function replay(plan: Plan): Outcome {
  const entry = ownSubjects.find(({ subject }) => subject.name === plan.protocol)
  return simulate(present(entry, 'the protocol is registered').subject, plan)
}

test.each(readdirSync(folder))(
  '%s replays to its end with the settings of its release, also after it is saved again',
  (name) => {
    const text = readFileSync(new URL(name, folder), 'utf8')
    const read = readArtefact(text)
    const savedAgain = readArtefact(writeArtefact(read))

    const outcome = replay(read.plan)

    expect(read.plan, 'reading loses no part of the plan').toMatchObject(JSON.parse(text).plan)
    // Watermarks, with which a member notices lost journal files, are on by default today. Version 3 predates them.
    const impliedSettings = read.version < 4 ? { member: { watermarks: false } } : {}
    expect(settingsOf(savedAgain.plan)).toMatchObject(impliedSettings)
    // `judged` means that the run reached its end and the final checks.
    expect(outcome).toMatchObject({ violation: undefined, judged: true })
    // A plan determines its run, so an equal plan need not be run again.
    expect(savedAgain.plan).toEqual(read.plan)
  },
)
