import { catalogue, type Explorable } from 'synod/internal/explorer'
import { ownModels, ownSubjects } from 'synod/internal/lab'
import { ArtefactUnreadable, type Decision } from 'synod/internal/simulator'
import { genericRunLens } from './lenses/parts/generic.ts'
import { valueText } from './lenses/parts/json-text.ts'
import { recorder, type Record } from './recording/recorder.ts'

// Finds the built-in protocols and models by name, for those that have no lens (a description for the page) in
// `lenses/`. This module imports every protocol, so the page loads it only on demand.

/** Records runs of a protocol that has no lens of its own. Throws `ArtefactUnreadable`. */
export function genericRecord(name: string): Record {
  const found = ownSubjects.find(({ subject }) => subject.name === name)
  if (found !== undefined) return recorder(found.subject, genericRunLens(name, found.describe, decisionText))

  const names = ownSubjects.map(({ subject }) => subject.name).join(', ')
  throw new ArtefactUnreadable(`the playground does not support the protocol ${name}. It supports ${names}`)
}

function decisionText(decision: unknown): string {
  return valueText((decision as Decision).command) || 'no-op'
}

/** Returns a built-in model of the model checker. Throws `ArtefactUnreadable` if there is none with this name. */
export function modelNamed(name: string): Explorable {
  // `ownModels` are those of Synod's own protocols, and `catalogue` has the models of published specifications.
  const found = [...ownModels, ...catalogue].find((model) => model.name === name)
  if (found === undefined) throw new ArtefactUnreadable(`there is no model ${name}`)
  return found
}
