import { isPlainObject } from '../../../core/index.ts'
import { drawInput, Draws, type AnyDescription, type Input, type Json } from '../../../simulator/index.ts'
import { NotExplorable } from './plain-state.ts'

/** The largest number of inputs in a search. */
export const inputsMax = 8

/** The number of inputs that are drawn to pick from. */
const samples = 200

/**
 * Picks the client inputs with which `synod explore FILE` checks a user's protocol. An input is a call of one of the
 * protocol's methods. The inputs come from the description's random generators, with a fixed seed.
 *
 * A search can afford only a few inputs, and is most likely to find a bug if they conflict. So the inputs differ from
 * each other where possible, and the kinds of input take turns. For a store, that gives a write, a read, another write,
 * and so on, all of the same key.
 */
export function pickInputs(description: AnyDescription, count: number): readonly Input[] {
  const inputsByKind = sampleInputs(description)

  const picked: Input[] = []
  for (let i = 0; i < count; i++) {
    // Take the first input of each kind, then the second of each, and so on. A kind that runs out starts again.
    const ofKind = inputsByKind[i % inputsByKind.length] ?? []
    const turn = Math.floor(i / inputsByKind.length)
    const input = ofKind[turn % ofKind.length]
    if (input === undefined) break
    picked.push(input)
  }
  return withRequestIds(description, picked)
}

/**
 * Reads the inputs that a user has chosen. Each has the form `{ methodName: argument }`, as in a simulator's plan.
 * Throws `NotExplorable` for one that the protocol does not take.
 */
export function readInputs(description: AnyDescription, listed: readonly unknown[]): readonly Input[] {
  if (listed.length > inputsMax)
    throw new NotExplorable(`${listed.length} inputs are listed: the limit is ${inputsMax}`)

  const inputs = listed.map((item) => readInput(description, item))
  return withRequestIds(description, inputs)
}

function readInput(description: AnyDescription, item: unknown): Input {
  const drawn = sampleInputs(description).flat()
  const [example] = drawn
  if (example === undefined) throw new NotExplorable('inputs are listed, but the protocol takes none')

  const { inputs = {}, requests } = description
  const methods = [...Object.keys(inputs), ...(requests === undefined ? [] : ['request'])]
  const hint = `A valid one is ${JSON.stringify({ [example.method]: example.argument })}`
  const calls = isPlainObject(item) ? Object.entries(item) : []
  const [method = '', argument] = calls[0] ?? []
  if (calls.length !== 1 || !methods.includes(method))
    throw new NotExplorable(`the input ${JSON.stringify(item)} must name one method: ${methods.join(' or ')}. ${hint}`)

  if (method === 'request' && requests !== undefined && isUnknownOperation(requests, argument, drawn))
    throw new NotExplorable(`the input ${JSON.stringify(item)} is not an operation of ${requests.model.name}. ${hint}`)

  return { method, argument: argument as Json }
}

/**
 * Detects a mistyped operation, which would be reported as a violation of linearizability: the model cannot perform it
 * in its initial state. That proves nothing if the same holds for a `drawn` one, such as the release of a lock.
 */
function isUnknownOperation(
  { model }: NonNullable<AnyDescription['requests']>,
  operation: unknown,
  drawn: readonly Input[],
): boolean {
  const isPossible = (candidate: unknown): boolean => model.step(model.initial, candidate, undefined) !== undefined
  const drawnRequests = drawn.filter(({ method }) => method === 'request')

  // A model whose operations are objects reads their fields, and would throw on null.
  const takesObjects = drawnRequests.every(({ argument }) => isPlainObject(argument))
  if (operation === null && takesObjects) return true

  return !isPossible(operation) && drawnRequests.every(({ argument }) => isPossible(argument))
}

/** Gives each request an ID, by which the protocol's response refers to it. */
function withRequestIds({ requests }: AnyDescription, inputs: readonly Input[]): readonly Input[] {
  return inputs.map(({ method, argument }, i) => {
    const isRequest = requests !== undefined && method === 'request'
    return { method, argument: isRequest ? { id: i + 1, operation: argument } : argument }
  })
}

/**
 * Draws inputs, and returns the distinct ones grouped by kind. Each method is a kind, and requests that only read are
 * one more.
 *
 * The model of the requests may divide them into independent partitions, such as the keys of a store. Requests in
 * different partitions cannot conflict, so only those in the partition that is drawn first are kept.
 */
function sampleInputs(description: AnyDescription): Input[][] {
  const stream = new Draws(1).for('inputs')
  // For each kind, the inputs by the JSON text of their argument, which removes duplicates.
  const kinds = new Map<string, Map<string, Input>>()
  let firstPartition: string | undefined

  for (let i = 0; i < samples; i++) {
    // A drawn input has the form `{ methodName: argument }`.
    const drawn = drawInput(description, stream) as Record<string, Json>
    for (const [method, argument] of Object.entries(drawn)) {
      const model = method === 'request' ? description.requests?.model : undefined
      const partition = model?.partition?.(argument)
      firstPartition ??= partition
      if (partition !== undefined && partition !== firstPartition) continue

      // A pure operation changes nothing. The second argument is the operation's result, which is not known yet.
      const isRead = model?.isPure?.(argument, undefined) === true
      const kind = isRead ? `${method} that reads` : method
      const inputs = kinds.get(kind) ?? new Map<string, Input>()
      inputs.set(JSON.stringify(argument), { method, argument })
      kinds.set(kind, inputs)
    }
  }

  const sortedByKind = [...kinds].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return sortedByKind.map(([, inputs]) => Array.from(inputs.values()))
}
