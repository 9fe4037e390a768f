/** Doubles as text. */

/** An integer below this is written as plain digits. */
export const PLAIN_MAX = 2 ** 52

/** As Redis 7.2 writes a double: the fewest digits that read back the same. */
export function scoreText(score: number): string {
  if (Number.isInteger(score) && Math.abs(score) < PLAIN_MAX) return Object.is(score, -0) ? '-0' : String(score)
  if (!Number.isFinite(score)) return score > 0 ? 'inf' : '-inf'
  const size = Math.abs(score)
  if (size >= 0.001 && size < PLAIN_MAX) return fractionText(String(score), size)
  const [mantissa, power] = size.toExponential().split('e') as [string, string]
  const digits = mantissa.replace('.', '')
  return (score < 0 ? '-' : '') + placePoint(digits, Number(power) - digits.length + 1)
}

/** A shorter way to `placePoint`'s result for the usual numbers, which JavaScript writes with a point. */
function fractionText(text: string, size: number): string {
  const point = text.indexOf('.')
  if (size < 1e4 || text.length - point <= 7) return text
  const second = text.startsWith('-') ? 2 : 1
  return `${text.slice(0, second)}.${text.slice(second, point)}${text.slice(point + 1)}e+${point - second}`
}

/** The number digits * 10^power (fpconv_dtoa.c). */
function placePoint(digits: string, power: number): string {
  const exponent = power + digits.length - 1
  if (power >= 0 && Math.abs(exponent) < digits.length + 7) return digits + '0'.repeat(power)
  if (power < 0 && (power > -7 || Math.abs(exponent) < 4)) {
    const whole = digits.length + power
    if (whole <= 0) return `0.${'0'.repeat(-whole)}${digits}`
    return `${digits.slice(0, whole)}.${digits.slice(whole)}`
  }
  const rest = digits.length > 1 ? `.${digits.slice(1)}` : ''
  return `${digits[0]}${rest}e${exponent < 0 ? '-' : '+'}${Math.abs(exponent)}`
}
