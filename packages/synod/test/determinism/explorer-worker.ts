import { search } from 'synod/explorer'
import { catalogue } from '../../src/explorer/models/catalogue.ts'
import { explorableRaft } from '../../src/lab/raft/explorable-raft.ts'

// Runs the model checker for page.chromium.test.ts, both in a web worker and, for comparison, in Node.js.

/** Smaller bounds for Raft. The other models are small enough with their defaults. */
const bounds: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  raft: { servers: 2, rounds: 2, proposals: 0, 'pre-vote': 1, 'check-quorum': 1 },
}

/** The worker's result for one model. */
export interface Explored {
  readonly model: string
  readonly states: number
  readonly generated: number
}

export function explored(name: string): Explored {
  const model = [explorableRaft, ...catalogue].find((candidate) => candidate.name === name)
  if (model === undefined) throw new Error(`there is no model ${name}`)

  const defaults = Object.fromEntries(model.parameters.map((parameter) => [parameter.name, parameter.fallback]))
  const { states, generated } = search(model.space({ ...defaults, ...bounds[name] }), { stop: 'never' })
  return { model: name, states, generated }
}

// Browser globals, which are declared here because this project has no DOM types.
declare const document: unknown
declare const postMessage: ((answer: readonly Explored[]) => void) | undefined
/** The worker's name: the models that it explores, separated by commas. */
declare const name: string

const isWorker = typeof document === 'undefined' && typeof postMessage === 'function'
if (isWorker) postMessage(name.split(',').map(explored))
