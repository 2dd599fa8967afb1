import type { JSX } from 'preact'
import type { Recorded } from '../recording/recording.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { sourceLink } from '../session/link.ts'
import type { ShownRule } from '../session/rule.ts'
import { rules } from '../session/rules.ts'
import { Words } from './words.tsx'

interface BannersProps {
  readonly record: Recorded
  readonly at: number
  /**
   * The rules that were already off when the run was opened. If such a rule only extends the basic protocol, as
   * Pre-Vote does, its absence is normal and gets no banner.
   */
  readonly omitted: readonly string[]
}

/**
 * The banners above a picture: the protocol rules that are switched off, a violated invariant, and the latest damage
 * (its concrete result, such as a lost write). Several rules are collapsed, to leave space for the picture.
 */
export function Banners({ record, at, omitted }: BannersProps): JSX.Element {
  const { plan, violation, story } = record
  const off = [...rules].filter(
    ([name, { extension }]) => rulesOff(plan).includes(name) && (extension === undefined || !omitted.includes(name)),
  )
  const ruleBanners = off.map(([, rule]) => <RuleOff {...rule} />)

  const damage = story.findLast((event) => event.isDamage === true && event.at <= at)
  const isViolated = violation !== undefined && at >= violation.at

  return (
    <div class="banners" role="status">
      {off.length > 1 ? (
        <details>
          <summary>{off.length} rules are off</summary>
          {ruleBanners}
        </details>
      ) : (
        ruleBanners
      )}
      {(isViolated || damage !== undefined) && (
        <p class="violation">
          {isViolated && (
            <span>
              <b>Invariant violated:</b> {violation.invariant}
            </span>
          )}{' '}
          {damage !== undefined && (
            <span>
              <b>Damage:</b> <Words of={damage.phrase} />
            </span>
          )}
        </p>
      )}
    </div>
  )
}

/**
 * Names a rule that is off, and shows the change in its line of source code as a diff. `on` is the original expression,
 * `off` replaces it, and `before` and `after` are the rest of the line.
 */
function RuleOff({ text, line: { module, number, before, on, off, after } }: ShownRule): JSX.Element {
  return (
    <p class="rule-off">
      <b>Rule off:</b> “{text}”{' '}
      <a href={sourceLink(`${module}#L${number}`)} target="_blank" rel="noreferrer" title={`${module}, line ${number}`}>
        Source
      </a>
      <code>
        <span>{before}</span>
        {off.startsWith(on) ? (
          <>
            {on}
            <ins>{off.slice(on.length)}</ins>
          </>
        ) : (
          <>
            <del>{on}</del> <ins>{off}</ins>
          </>
        )}
        <span>{after}</span>
      </code>
    </p>
  )
}
