import type { Plan } from 'synod/internal/simulator'
import type { ShownRule } from './rule.ts'

// Vite bundles every rule file. plugins/rule-switches.ts adds to each the line of source code that it changes.
const files = import.meta.glob<ShownRule>('../../rules/*.json', { eager: true, import: 'default' })

/** The rules that a student can switch off, by the names of their files in `rules/`. */
export const rules: ReadonlyMap<string, ShownRule> = new Map(
  Object.entries(files).map(([path, rule]) => [path.replace(/^.*\/(.*)\.json$/, '$1'), rule]),
)

/** Whether a plan has this rule, so that the student can switch it off. */
export function hasRule(plan: Plan | undefined, { protocol, option }: ShownRule): boolean {
  if (plan?.protocol !== protocol) return false

  // A rule may need an option of its protocol, such as Pre-Vote. The option is on unless the plan sets it to false.
  const settings = plan.settings as Readonly<Record<string, Readonly<Record<string, unknown>>>>
  return option === undefined || settings[protocol]?.[option] !== false
}
