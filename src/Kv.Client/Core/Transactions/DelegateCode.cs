using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace Kv.Client.Core;

/// <summary>
/// Finds out whether a delegate uses a transaction. The lambdas of one scope share their closure, so only a lambda's
/// own code can show that. A native program has no such code, and gets no finding.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Missing metadata only skips a check.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Missing metadata only skips a check.")]
internal static class DelegateCode
{
    public static bool UsesTransaction(Delegate step)
    {
        if (step.Target is KvTransaction)
        {
            return true;
        }

        if (step.Target is null || !RuntimeFeature.IsDynamicCodeSupported)
        {
            return false;
        }

        FieldInfo[] fields = step.Target.GetType().GetFields(BindingFlags.Instance | BindingFlags.Public);
        return fields.Any(field => field.FieldType == typeof(KvTransaction) && Reads(step.Method, field));
    }

    private static bool Reads(MethodInfo method, FieldInfo field)
    {
        Span<byte> load = [(byte)OpCodes.Ldfld.Value, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32LittleEndian(load[1..], field.MetadataToken);
        return method.GetMethodBody()?.GetILAsByteArray().AsSpan().IndexOf(load) >= 0;
    }
}
