import type { Plan } from 'synod/internal/simulator'
import type { ShownRule } from './rule.ts'

// Each protocol rule that a student can switch off is described by a JSON file. Vite bundles them all, and a build
// plugin (plugins/rule-switches.ts) adds to each the line of source code that it changes.
const rulesByPath = import.meta.glob<ShownRule>('../../rules/*.json', { eager: true, import: 'default' })

/** The rules that a student can switch off, by name. A rule's name is its file name without the extension. */
export const rules: ReadonlyMap<string, ShownRule> = new Map(
  Object.entries(rulesByPath).map(([path, rule]) => [path.replace(/^.*\/(.*)\.json$/, '$1'), rule]),
)

/** A plan's settings hold each protocol's options under its name, as in `{ raft: { preVote: false } }`. */
type OptionsByProtocol = Readonly<Record<string, Readonly<Record<string, unknown>>>>

/** Whether a rule applies to the run that this plan describes, so that the student can switch it off. */
export function hasRule(plan: Plan | undefined, { protocol, option }: ShownRule): boolean {
  if (plan?.protocol !== protocol) return false
  if (option === undefined) return true

  // The rule belongs to an optional feature, such as Pre-Vote. The feature is on unless the plan sets it to false.
  return (plan.settings as OptionsByProtocol)[protocol]?.[option] !== false
}
