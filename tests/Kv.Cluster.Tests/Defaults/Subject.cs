namespace Kv.Cluster.Tests.Defaults;

/// <summary>The things whose loss or gain is a call's result.</summary>
internal enum Subject
{
    /// <summary>The keys a, m and z.</summary>
    Keys = 0,

    /// <summary>The dead letters a, m and z of the queue q, and its job.</summary>
    Queue = 1,

    /// <summary>Which of a, m and z the role "new" may read.</summary>
    Grants = 2,

    /// <summary>The users and roles a and m. The user m has the role m, which may read from the key m on.</summary>
    Accounts = 3,

    /// <summary>The quotas of the prefixes a, m and z.</summary>
    Quotas = 4,

    /// <summary>Two scheduled backups in the command's working directory.</summary>
    Scheduled = 5,
}
