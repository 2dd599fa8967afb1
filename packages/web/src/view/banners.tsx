import type { JSX } from 'preact'
import { checkTitle } from 'synod/internal/simulator'
import type { Recorded } from '../recording/recording.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { sourceLink } from '../session/link.ts'
import type { ShownRule } from '../session/rule.ts'
import { rules } from '../session/rules.ts'
import { Words } from './words.tsx'

interface BannersProps {
  /** The recorded run. */
  readonly record: Recorded
  /** The moment that is shown. */
  readonly at: number
  /**
   * The rules that were already off when the run was opened. If such a rule only extends the basic protocol, as
   * Pre-Vote does, its absence is normal and gets no banner.
   */
  readonly omitted: readonly string[]
}

/**
 * The banners above the picture of a run. A student can switch off rules of the protocol to see what goes wrong. The
 * banners name those rules, the invariant that is violated as a result, and the latest damage, such as a lost write.
 * Several rules are collapsed into one line, to leave space for the picture.
 */
export function Banners({ record, at, omitted }: BannersProps): JSX.Element {
  // `plan` has the run's settings, and `story` its notable events in order.
  const { plan, violation, story } = record

  const ruleBanners = [...rules]
    .filter(([name, { extension }]) => {
      const isNormallyOff = extension !== undefined && omitted.includes(name)
      return rulesOff(plan).includes(name) && !isNormallyOff
    })
    .map(([, rule]) => <RuleOff {...rule} />)

  const damage = story.findLast((event) => event.isDamage === true && event.at <= at)
  const isViolated = violation !== undefined && at >= violation.at

  return (
    <div class="banners" role="status">
      {ruleBanners.length > 1 ? (
        <details>
          <summary>{ruleBanners.length} rules are off</summary>
          {ruleBanners}
        </details>
      ) : (
        ruleBanners
      )}
      {(isViolated || damage !== undefined) && (
        <p class="violation">
          {isViolated && (
            <span>
              <b>Invariant violated:</b> {checkTitle(violation.invariant)}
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

/** Names a rule that is off. Switching a rule off changes one line of source code, which is shown as a diff. */
function RuleOff({ text, line }: ShownRule): JSX.Element {
  // `before` and `after` are the unchanged ends of the line.
  const { module, number: lineNumber, before, on: original, off: replacement, after } = line
  const onlyAppends = replacement.startsWith(original)

  return (
    <p class="rule-off">
      <b>Rule off:</b> “{text}”{' '}
      <a
        href={sourceLink(`${module}#L${lineNumber}`)}
        target="_blank"
        rel="noreferrer"
        title={`${module}, line ${lineNumber}`}
      >
        Source
      </a>
      <code translate={false}>
        <span>{before}</span>
        {onlyAppends ? (
          <>
            {original}
            <ins>{replacement.slice(original.length)}</ins>
          </>
        ) : (
          <>
            <del>{original}</del> <ins>{replacement}</ins>
          </>
        )}
        <span>{after}</span>
      </code>
    </p>
  )
}
