import { drawInput, Draws, type AnyDescription, type Input, type Json } from '../../../simulator/index.ts'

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
  const hasRequests = description.requests?.model !== undefined

  const picked: Input[] = []
  for (let i = 0; i < count; i++) {
    // Take the first input of each kind, then the second of each, and so on. A kind that runs out starts again.
    const ofKind = inputsByKind[i % inputsByKind.length] ?? []
    const turn = Math.floor(i / inputsByKind.length)
    const input = ofKind[turn % ofKind.length]
    if (input === undefined) break

    // A request also needs an ID, by which the protocol's response refers to it.
    const { method, argument } = input
    if (hasRequests && method === 'request') picked.push({ method, argument: { id: i + 1, operation: argument } })
    else picked.push(input)
  }
  return picked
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
