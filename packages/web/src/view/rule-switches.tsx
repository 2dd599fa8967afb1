import type { JSX } from 'preact'
import { rulesOff } from '../recording/rule-switch.ts'
import { toggleRule } from '../session/moves.ts'
import { hasRule, rules } from '../session/rules.ts'
import type { FreePlayProps } from './change.ts'

// In free play, a student can switch off a rule of the protocol, and see the run again without it.

/** A checkbox for each rule of the protocol that the student can switch off. */
export function Rules({ session, player, change }: FreePlayProps): JSX.Element | null {
  // `rules` has the rules of all protocols. Keep those that apply to this run's settings (its plan). A basic rule has
  // no `extension` and sorts first. The rules of each extension, such as Pre-Vote, follow together.
  const planRules = [...rules]
    .filter(([, rule]) => hasRule(player.plan, rule))
    .toSorted(([, a], [, b]) => (a.extension ?? '').localeCompare(b.extension ?? ''))
  if (planRules.length === 0) return null

  return (
    <section class="rules">
      <h2>Rules (switch one off to replay without it)</h2>
      {planRules.map(([name, { text, extension }]) => {
        const edit = toggleRule(player, name)
        // The current challenge may forbid the switch. The objection says why.
        const objection = session.objectionTo(edit)
        return (
          <label title={objection}>
            <input
              type="checkbox"
              checked={!rulesOff(player.plan).includes(name)}
              disabled={objection !== undefined}
              onChange={() => change(() => session.edit(edit))}
            />
            <span>
              {text} {extension !== undefined && <small>Extension: {extension}</small>}
            </span>
          </label>
        )
      })}
    </section>
  )
}
