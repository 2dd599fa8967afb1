import assert from 'node:assert/strict'
import type { Checker } from 'typescript/unstable/sync'
import type { Compilation } from './compilation.ts'
import type { Call, Member, Parameter, Shape } from './shape.ts'

// Finds the values that a program could give to a release, and that today's types refuse.
//
// A released type must be assignable to today's wherever a program supplies it. The compiler cannot decide that in one
// step. It takes two versions of a class or of a type parameter for unrelated types, although a program only ever sees
// one version. It lets a method narrow its parameters. And it names only the first difference. So this walks our own
// objects and functions side by side, and asks the compiler about everything else.

export interface Break {
  /** The nearest named type or export, and the way from there, such as `Database.version` or `connect(options)`. */
  readonly place: string
  readonly problem: string
  /** An export through which a program gets there. */
  readonly via: string
}

/** Whether the program supplies a value to Synod, or receives it. The parameters of a function go the other way. */
type Flow = 'supplied' | 'received'

interface Pair {
  readonly released: Shape
  readonly current: Shape
  readonly flow: Flow
  readonly place: string
  readonly via: string
}

/** Compares the exports of two source trees. */
export function refusedInputs(compilation: Compilation, releasedRoot: string, currentRoot: string): Break[] {
  const today = new Map(compilation.exportsOf(currentRoot).map(({ name, shape }) => [name, shape]))

  const pairs: Pair[] = []
  for (const { name, isValue, shape: released } of compilation.exportsOf(releasedRoot)) {
    // The check of the names reports a missing export.
    const current = today.get(name)
    if (current === undefined) continue

    const pair = { released, current, place: name.replace(/.* /, ''), via: name }
    pairs.push({ ...pair, flow: 'received' })
    // A program can build a value of any type that it can name, if only as a test double.
    if (!isValue) pairs.push({ ...pair, flow: 'supplied' })
  }

  return new Comparison(compilation.shapes.checker, pairs).run()
}

export function assertInputsAccepted(breaks: readonly Break[]): void {
  if (breaks.length === 0) return

  const lines = new Set(breaks.map(({ place, problem, via }) => `  ${place} ${problem} (reached from ${via})`))
  const advice = 'Accept the released form again: see "The public API" in CONTRIBUTING.md.'
  assert.fail(['programs of this release no longer compile:', ...lines, advice].join('\n'))
}

class Comparison {
  private readonly checker: Checker
  private readonly queue: Pair[]
  private readonly seen = new Set<string>()
  private readonly breaks: Break[] = []

  constructor(checker: Checker, exports: readonly Pair[]) {
    this.checker = checker
    this.queue = [...exports]
  }

  run(): Break[] {
    // The queue grows during the loop. Breadth first, a type is reached through its own export before any other.
    for (const pair of this.queue) this.compare(pair)
    return this.breaks
  }

  private isFirst(...comparison: readonly (string | number)[]): boolean {
    const key = comparison.join(' ')
    if (this.seen.has(key)) return false

    this.seen.add(key)
    return true
  }

  private compare(pair: Pair): void {
    const { released, current } = pair
    if (released === current) return

    if (released.type.isUnionType() || current.type.isUnionType()) this.compareAlternatives(pair)
    else if (released.isObject && current.isObject) this.compareObjects(pair)
    else this.askCompiler(pair)
  }

  private askCompiler(pair: Pair): void {
    const { released, current, flow } = pair
    const isGeneric = released.isGeneric || current.alternatives.some((alternative) => alternative.isGeneric)
    if (flow === 'received' || isGeneric || this.checker.isTypeAssignableTo(released.type, current.type)) return

    this.report(pair, '', `no longer accepts ${this.checker.typeToString(released.type)}`)
  }

  /** Pairs each released object with the alternative of today that resembles it most. */
  private compareAlternatives(pair: Pair): void {
    const candidates = pair.current.alternatives
    for (const released of pair.released.alternatives) {
      if (candidates.includes(released)) continue

      const current = released.isObject ? closest(released, candidates) : undefined
      if (current === undefined) this.askCompiler({ ...pair, released })
      else this.queue.push({ ...pair, released, current })
    }
  }

  private compareObjects(given: Pair): void {
    const { released, current, flow } = given
    if (!this.isFirst(released.type.id, current.type.id, flow)) return
    if (isSameContainer(released, current)) return this.compareTypeArguments(given)
    if (released.isForeign || current.isForeign) return this.askCompiler(given)

    // A program gets its instances from today's constructor, so they have all of today's members.
    if (flow === 'supplied' && released.isInstance) return

    const pair = { ...given, place: released.name ?? given.place }
    if (released.name !== undefined && released.name === current.name) {
      // The members of a generic type are compared only once, and any of them may take or return a type argument.
      this.compareTypeArguments({ ...pair, flow: 'supplied' })
      this.compareTypeArguments({ ...pair, flow: 'received' })
    }

    for (const [name, member] of current.members) this.compareMember(pair, name, member)
    for (const [key, values] of released.indexes) this.follow(pair, '[]', values, current.indexes.get(key))
    if (released.calls.length > 0) this.compareOverloads(pair, released.calls, current.calls)
    if (released.constructors.length > 0) this.compareOverloads(pair, released.constructors, current.constructors)
  }

  private compareTypeArguments(pair: Pair): void {
    for (const [at, released] of pair.released.typeArguments.entries())
      this.follow(pair, '[]', released, pair.current.typeArguments[at])
  }

  private compareMember(pair: Pair, name: string, current: Member): void {
    const step = `.${name}`
    const released = pair.released.members.get(name)

    const isWrittenByProgram = pair.flow === 'supplied' || current.isAbstract
    const couldBeOmitted = released?.isOptional ?? true
    if (isWrittenByProgram && couldBeOmitted && !current.isOptional) return this.report(pair, step, 'is now required')
    if (released === undefined) return

    // Subtypes and instantiations repeat the same declarations, and a generic method can create new types without end.
    if (released.declaration !== undefined && current.declaration !== undefined) {
      const isInherited = released.declaration === current.declaration
      if (isInherited || !this.isFirst(released.declaration, current.declaration, pair.flow)) return
    }

    this.follow(pair, step, released.shape, current.shape)
    // The `state` of a protocol may be replaced, as the model checker does.
    if (name === 'state') this.follow({ ...pair, flow: 'supplied' }, step, released.shape, current.shape)
  }

  /** Each released overload must still be served by one of today's. */
  private compareOverloads(pair: Pair, released: readonly Call[], current: readonly Call[]): void {
    for (const [at, call] of released.entries()) {
      const counterpart = released.length === current.length ? current[at] : overloadLike(call, current)
      if (counterpart !== undefined) this.compareCalls(pair, call, counterpart)
      else if (pair.flow === 'received') this.report(pair, '', 'can no longer be called')
    }
  }

  private compareCalls(pair: Pair, released: Call, current: Call): void {
    if (pair.flow === 'received') {
      const added = current.parameters.slice(requiredCount(released), requiredCount(current))
      for (const { name } of added) this.report(pair, `(${name})`, 'is now required')
    }

    const inwards: Pair = { ...pair, flow: pair.flow === 'received' ? 'supplied' : 'received' }
    for (const [at, parameter] of released.parameters.entries()) {
      const counterpart = current.parameters[at] ?? current.rest
      if (counterpart === undefined) this.report(pair, `(${parameter.name})`, 'is gone')
      else this.compareParameters(inwards, parameter, counterpart)
    }
    this.follow(inwards, '(...)', released.rest?.shape, current.rest?.shape)

    for (const [at, constraint] of released.constraints.entries())
      this.follow(inwards, `<${at}>`, constraint, current.constraints[at])

    this.follow(pair, '()', released.result, current.result)
  }

  private compareParameters(pair: Pair, released: Parameter, current: Parameter): void {
    // A parameter with a default accepts `undefined`, although its type does not say so.
    const isOptional = !released.isRequired || !current.isRequired
    const alternatives = released.shape.alternatives.filter(({ isUndefined }) => !(isOptional && isUndefined))

    for (const alternative of alternatives) this.follow(pair, `(${released.name})`, alternative, current.shape)
  }

  private follow(from: Pair, step: string, released: Shape | undefined, current: Shape | undefined): void {
    if (released !== undefined && current !== undefined)
      this.queue.push({ ...from, released, current, place: from.place + step })
  }

  private report({ place, via }: Pair, step: string, problem: string): void {
    this.breaks.push({ place: place + step, problem, via })
  }
}

/** Whether both are arrays, tuples, promises, maps or another generic type that is not ours. */
function isSameContainer(released: Shape, current: Shape): boolean {
  if (!released.type.isTypeReference() || !current.type.isTypeReference()) return false
  // `ReadonlyArray` accepts an `Array`, and likewise for sets and maps.
  return released.type.getTarget() === current.type.getTarget() || current.name === `Readonly${released.name}`
}

function closest(released: Shape, alternatives: readonly Shape[]): Shape | undefined {
  const objects = alternatives.filter(({ isObject }) => isObject)
  if (objects.length <= 1) return objects[0]

  const namesakes = objects.filter(({ name }) => name === released.name)
  if (namesakes.length === 1 && released.name !== undefined) return namesakes[0]

  return objects.toSorted((a, b) => resemblance(released, b) - resemblance(released, a))[0]
}

/** Counts the members that two types share, less those that they do not. A tag such as `type: 'put'` outweighs them. */
function resemblance(released: Shape, candidate: Shape): number {
  let score = -candidate.members.size
  for (const [name, { shape }] of released.members) {
    const accepted = candidate.members.get(name)?.shape.alternatives
    if (accepted === undefined) continue

    const isSameTag = shape.alternatives.every(
      (alternative) => alternative.type.isLiteralType() && accepted.includes(alternative),
    )
    score += isSameTag ? 1000 : 2
  }
  return score
}

/** The first overload that takes as few arguments as the released one did, and as many. */
function overloadLike(released: Call, overloads: readonly Call[]): Call | undefined {
  const fits = (overload: Call): boolean =>
    requiredCount(overload) <= requiredCount(released) && overload.parameters.length >= released.parameters.length
  return overloads.find(fits) ?? overloads[0]
}

function requiredCount({ parameters }: Call): number {
  return parameters.findLastIndex(({ isRequired }) => isRequired) + 1
}
