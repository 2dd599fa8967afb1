// A student can switch off a protocol's rule, such as "Compare logs before voting", to see what goes wrong without it.
// The build wraps the rule's expression in `switched`, and a recording runs the protocol inside `withRulesOff`.

import type { Plan } from 'synod/internal/simulator'

/** A plan that may switch rules off. `without` names one or more files in `rules/`. */
export type SwitchedPlan = Plan & { readonly without?: string | readonly string[] | undefined }

/** The names of the rules that a plan switches off, always as a list. */
export function rulesOff(plan: Pick<SwitchedPlan, 'without'> | undefined): readonly string[] {
  return [plan?.without ?? []].flat()
}

/** The rules that are off for the protocol code that is running now. */
let rulesOffNow: readonly string[] = []

/** Runs synchronous protocol code without the rules that the plan switches off. */
export function withRulesOff<Result>(plan: SwitchedPlan, run: () => Result): Result {
  rulesOffNow = rulesOff(plan)
  try {
    return run()
  } finally {
    rulesOffNow = []
  }
}

/** These checks fail as soon as a rule is broken, before that has done any damage. */
const checksOfCauses: ReadonlySet<string> = new Set([
  'a leader commits through an entry of its own term',
  'a read covers what was decided when it arrived',
  'a quorum was heard after the read arrived',
  'each message follows from the messages received',
])

/**
 * Whether the simulator runs the check with this name. A run without a rule is meant to show the damage that follows,
 * so it leaves out the checks that would end it at the broken rule itself.
 */
export function isCheckShown(plan: SwitchedPlan, name: string): boolean {
  return rulesOff(plan).length === 0 || !checksOfCauses.has(name)
}

/**
 * The build replaces each expression that a rule names with a call to this function (plugins/rule-switches.ts).
 *
 * @public
 */
export function switched<Value>(rule: string, on: () => Value, off: () => Value): Value {
  return rulesOffNow.includes(rule) ? off() : on()
}
