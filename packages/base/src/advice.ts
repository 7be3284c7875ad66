/** Completes the commands that messages recommend. Pure. */

/** A command that also works on a cluster, with at most one subcommand or argument (`rollout` has both), and its flags, between a colon and the end of a sentence or color. */
const ADVICE =
  /(?<=: )holdfast (?!(?:up|init|install-service|migrate run)\b)(?:rollout )?[a-z]+(?: [a-z][\w-]*)?(?: --[a-z-]+(?: (?!--)[^\s.\p{Cc}]+)?)*(?=\.?(?:$|\p{Cc})|\. )/gmu;

/**
 * Points the commands in a text at a cluster. The controller and the agents word their advice alike on both platforms, and without
 * the flags it would act on the user's own machine.
 * @param flags such as ` --context prod --namespace shop`
 */
export function withTargetFlags(text: string, flags: string): string {
  if (flags === '') return text;
  return text.replaceAll(ADVICE, (line) =>
    line.includes(' --context ')
      ? line.replace(/ --context NAME( --namespace \S+)?/, () => flags)
      : line + flags,
  );
}

/** Returns the flags for advice that is worded in a cluster, which does not know what the user's kubeconfig calls it. */
export function unknownContextFlags(namespace = 'default'): string {
  return ` --context NAME --namespace ${namespace}`;
}
