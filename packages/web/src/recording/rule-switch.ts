// A student can switch off a protocol's rule, such as "Compare logs before voting", to see what goes wrong without it.
//
// The protocols' source knows nothing about this. Instead, the playground's build replaces the expression that
// implements a rule with a call to `switched`, which picks the original or a broken version. `switched` learns which
// rules are off from a module variable, which `withRulesOff` sets while the simulation runs.

import type { Plan } from 'synod/internal/simulator'

/** A plan is the script of a simulated run. `without` names the rule, or the rules, that the run switches off. */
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

/** The simulator's checks that fail as soon as a rule is broken, before that has done any damage. */
const earlyChecks: ReadonlySet<string> = new Set([
  'a leader commits through an entry of its own term',
  'a read covers what was decided when it arrived',
  'a quorum was heard after the read arrived',
  'each message follows from the messages received',
])

/**
 * Whether the simulator runs the check with this name. A run without a rule is meant to show the damage that follows,
 * so it leaves out the checks that would end it at the broken rule itself.
 */
export function isCheckEnabled(plan: SwitchedPlan, name: string): boolean {
  return rulesOff(plan).length === 0 || !earlyChecks.has(name)
}

/**
 * Evaluates `off` if the rule is switched off, and otherwise `on`. Only the build writes calls to this function
 * (plugins/rule-switches.ts), so the tag below keeps it from being reported as unused.
 *
 * @public
 */
export function switched<Value>(rule: string, on: () => Value, off: () => Value): Value {
  return rulesOffNow.includes(rule) ? off() : on()
}
