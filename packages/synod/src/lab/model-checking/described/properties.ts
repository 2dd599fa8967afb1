import { notPromise, violationOf, type Invariant } from '../../../core/index.ts'
import type { SituationNode, StepProperty, SystemProperty } from '../../../explorer/index.ts'
import { check } from '../../../history/index.ts'
import { anomalyText, invariantsOf, type AnyDescription, type ParticipantNode } from '../../../simulator/index.ts'
import type { Guard } from './guard.ts'
import { participantsOf, type ExploredNode, type Past } from './past.ts'

/** `isStep` marks an invariant that compares one node before and after an event. */
type UserInvariant = Invariant<ParticipantNode<unknown>> & { readonly isStep?: boolean }
type Property = SystemProperty<unknown, unknown, Past>

/**
 * Converts the checks of a user's protocol, which were written for the simulator, to the model checker's properties. A
 * property of the kind `always` must hold in every state, and one of the kind `sometimes` in at least one.
 *
 * In the simulator, an invariant's `watch` is called once per run. It returns a function, the "watcher", which is
 * called after every event and may remember earlier events in its closure. A search branches at every state, and cannot
 * copy a closure for each branch. Each state therefore gets a new watcher, which sees each running node once.
 *
 * The result's `properties` are checked on single states, and its `steps` on one node before and after an event.
 */
export function propertiesOf(
  description: AnyDescription,
  skipped: readonly string[],
  guard: Guard,
): { readonly properties: readonly Property[]; readonly steps: readonly StepProperty<unknown>[] } {
  const { situations: coverageGoals = [], requests, settled } = description
  const invariants: UserInvariant[] = invariantsOf(description).filter(({ name }) => !skipped.includes(name))

  const properties = invariants
    .filter(({ isStep }) => isStep !== true)
    .map((invariant) => stateProperty(invariant, guard))
  if (requests !== undefined) properties.push(...requestProperties(requests))
  // Unless the description says itself when a run is complete (`settled`), the protocol is expected to decide.
  if (settled === undefined) properties.push(someDecision)

  for (const goal of coverageGoals) properties.push(goalProperty(goal, guard))

  const steps = invariants.filter(({ isStep }) => isStep === true).map((invariant) => stepProperty(invariant, guard))
  return { properties, steps }
}

/** A condition that some run should reach. A description calls these its `situations`. */
type CoverageGoal = NonNullable<AnyDescription['situations']>[number]

function goalProperty({ name, watch }: CoverageGoal, guard: Guard): Property {
  const callName = `the coverage goal "${name}"`
  const isReachedIn = (nodes: readonly ExploredNode[]): boolean => {
    const watcher = watch()
    // `notPromise` returns the watcher's result, and throws if the user has made the watcher async by mistake.
    return nodes.some((node) => node.up && notPromise(watcher(node, nodes), 'the coverage goal', name))
  }
  return {
    kind: 'sometimes',
    name,
    seen: (searchState) => guard(callName, () => isReachedIn(participantsOf(searchState))),
  }
}

const someDecision: Property = {
  kind: 'sometimes',
  name: 'some node decides',
  seen: ({ history }) => Object.values(history.nodes).some(({ decided }) => decided.length > 0),
}

/** The properties of a protocol that serves requests. `model` specifies what a single, correct server would respond. */
function requestProperties({ model }: NonNullable<AnyDescription['requests']>): Property[] {
  // `Past` is the history that has led to a state. Its `events` are the clients' requests and responses.
  const brokenHistory = ({ events }: Past): string | undefined => {
    const verdict = check({ model: model.name, events }, model)
    return verdict.outcome === 'not-linearizable' ? anomalyText(verdict, model) : undefined
  }
  return [
    { kind: 'always', name: 'linearizability', brokenHistory },
    {
      kind: 'sometimes',
      name: 'a client gets a result',
      seen: ({ history }) => history.events.some(({ type }) => type === 'ok'),
    },
  ]
}

function stateProperty(invariant: UserInvariant, guard: Guard): Property {
  const callName = `the invariant "${invariant.name}"`
  return {
    kind: 'always',
    name: invariant.name,
    broken: (searchState) => guard(callName, () => violationIn(invariant, [participantsOf(searchState)])),
  }
}

/** Converts an invariant that compares one node before and after an event. */
function stepProperty(invariant: UserInvariant, guard: Guard): StepProperty<unknown> {
  const callName = `the invariant "${invariant.name}"`
  // A step has no history, so the node is shown as a cluster of one that has started once and done nothing else.
  const alone = (node: SituationNode<unknown>): ExploredNode[] => [{ ...node, incarnation: 1, decided: [], inputs: [] }]
  return {
    name: invariant.name,
    broken: (before, after) => guard(callName, () => violationIn(invariant, [alone(before), alone(after)])),
  }
}

/**
 * Shows consecutive states to one watcher: at first every running node, and then those that have changed. Returns the
 * first violation, or undefined.
 */
export function violationIn(
  { name, watch }: UserInvariant,
  states: readonly (readonly ExploredNode[])[],
): string | undefined {
  const watcher = watch()
  for (const [stateIndex, nodes] of states.entries()) {
    for (const [i, node] of nodes.entries()) {
      if (!node.up) continue
      const isUnchanged = stateIndex > 0 && JSON.stringify(node) === JSON.stringify(states[stateIndex - 1]?.[i])
      if (isUnchanged) continue

      const broken = violationOf(watcher(node, nodes), 'the invariant', name)
      if (broken !== undefined) return broken
    }
  }
  return undefined
}
