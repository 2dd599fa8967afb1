import { UsageError } from '../../base/exit.ts'
import { parseAddress } from '../../config/addresses.ts'

const placeholder = '{n}'

/**
 * The peer URLs or the client URLs of a StatefulSet's pods. They are given as a template with `{n}` in place of the
 * pod's ordinal, such as `https://synod-{n}.synod:2380`.
 */
export class PodUrls {
  private readonly template: string

  /** Throws a `UsageError` that names `flag` if the template is invalid. */
  constructor(flag: string, template: string) {
    const placeholderCount = template.split(placeholder).length - 1
    if (placeholderCount !== 1)
      throw new UsageError(`${flag} ${template}: expected a URL with ${placeholder} in place of the pod's ordinal`)

    // A member is matched to its pod by comparing URLs as text, so the template must have the form that members report.
    const example = template.replace(placeholder, '0')
    if (parseAddress(example, flag).url !== example)
      throw new UsageError(`${flag} ${template}: expected http://host:port or https://host:port`)

    this.template = template
  }

  urlOf(ordinal: number): string {
    return this.template.replace(placeholder, String(ordinal))
  }

  /** The ordinal of the pod that has the first of a member's URLs. Undefined if the URL does not fit the template. */
  ordinalOf([url = '']: readonly string[]): number | undefined {
    const [before = '', after = ''] = this.template.split(placeholder)
    const digits = url.slice(before.length, url.length - after.length)
    return /^\d+$/.test(digits) && url === before + digits + after ? Number(digits) : undefined
  }
}
